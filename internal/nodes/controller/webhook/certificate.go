package webhook

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	certutil "k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// Certificate is that of one replica. Its key never leaves the memory. The replica keeps it in the caBundle of the webhook, beside those of the
// others (N-334).
type Certificate struct {
	client    client.WithWatch
	namespace string
	pair      tls.Certificate // its subject is the name of the replica's pod

	isPublished     atomic.Bool
	isWebhookAbsent atomic.Bool
}

// mostCertificates bounds the bundle if the replicas run in no pods, so that nothing shows which are gone.
const mostCertificates = 16

// NewCertificate makes a key and a certificate for the Service of the webhook.
func NewCertificate(c client.WithWatch, namespace, replica string) (*Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make the key of the webhook: %w", err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: replica}, DNSNames: []string{cluster.WebhookName + "." + namespace + ".svc"},
		NotBefore: time.Now().Add(-24 * time.Hour), NotAfter: time.Now().AddDate(10, 0, 0), // it ends with the process, and clocks differ
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("make the certificate of the webhook: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	return &Certificate{client: c, namespace: namespace, pair: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}}, err
}

// NeedLeaderElection returns false, because every replica answers.
func (*Certificate) NeedLeaderElection() bool { return false }

// CheckPublished keeps the Service away from a replica that the API server would not trust yet.
// Without the webhook, nobody calls the replica. It then has to be Ready, or the controller's budget would hold up drains.
func (c *Certificate) CheckPublished(*http.Request) error {
	if !c.isPublished.Load() && !c.isWebhookAbsent.Load() {
		return errors.New("the certificate of the webhook is not published yet")
	}
	return nil
}

// Start publishes the certificate, and again after each change of the webhook, until ctx ends.
func (c *Certificate) Start(ctx context.Context) error {
	said := ""
	wait.JitterUntilWithContext(ctx, func(ctx context.Context) {
		err := c.keepPublished(ctx)
		if err != nil && !apierrors.IsConflict(err) && ctx.Err() == nil && err.Error() != said {
			said = err.Error()
			log.FromContext(ctx).Info("cannot publish the certificate of the webhook; trying again", "because", said)
		}
	}, 500*time.Millisecond, 1, true)
	return nil
}

// keepPublished returns when the webhook has changed, and at the latest after some minutes, in which replicas may have gone.
func (c *Certificate) keepPublished(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	var config registrationv1.ValidatingWebhookConfiguration
	if err := c.client.Get(ctx, client.ObjectKey{Name: cluster.WebhookName}, &config); err != nil {
		if apierrors.IsNotFound(err) {
			c.isWebhookAbsent.Store(true)
		}
		return err
	}
	c.isWebhookAbsent.Store(false)
	if err := c.publish(ctx, &config); err != nil {
		return err
	}
	c.isPublished.Store(true)
	changes, err := c.client.Watch(ctx, &registrationv1.ValidatingWebhookConfigurationList{},
		client.MatchingFields{"metadata.name": config.Name}, &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: config.ResourceVersion}})
	if err != nil {
		return err
	}
	defer changes.Stop()
	<-changes.ResultChan()
	return nil
}

func (c *Certificate) publish(ctx context.Context, config *registrationv1.ValidatingWebhookConfiguration) error {
	if len(config.Webhooks) != 1 {
		return fmt.Errorf("ValidatingWebhookConfiguration %s has %d webhooks, and the chart has one: apply the chart again", config.Name, len(config.Webhooks))
	}
	before, _ := certutil.ParseCertsPEM(config.Webhooks[0].ClientConfig.CABundle) // a bundle that cannot be read is replaced
	after := c.withoutGoneReplicas(ctx, before)
	if !slices.ContainsFunc(after, c.pair.Leaf.Equal) {
		after = append(after[max(0, len(after)+1-mostCertificates):], c.pair.Leaf)
	}
	if slices.Equal(before, after) {
		return nil
	}
	patch := client.StrategicMergeFrom(config.DeepCopy(), client.MergeFromWithOptimisticLock{})
	bundle, err := certutil.EncodeCertificates(after...)
	if err != nil {
		return err
	}
	config.Webhooks[0].ClientConfig.CABundle = bundle
	return c.client.Patch(ctx, config, patch, cluster.FieldOwner)
}

// withoutGoneReplicas drops the certificates of pods that do not exist, and those of earlier containers of this pod.
func (c *Certificate) withoutGoneReplicas(ctx context.Context, all []*x509.Certificate) []*x509.Certificate {
	own, all := c.pair.Leaf, slices.Clone(all)
	if len(all) == 0 || c.hasNoPod(ctx, own) {
		return all
	}
	return slices.DeleteFunc(all, func(other *x509.Certificate) bool {
		return !other.Equal(own) && (other.Subject.CommonName == own.Subject.CommonName || c.hasNoPod(ctx, other))
	})
}

func (c *Certificate) hasNoPod(ctx context.Context, of *x509.Certificate) bool {
	found, err := cluster.GetObject(ctx, c.client, client.ObjectKey{Namespace: c.namespace, Name: of.Subject.CommonName}, &corev1.Pod{})
	return of.Subject.CommonName == "" || !found && err == nil
}
