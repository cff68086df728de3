package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

const (
	// attemptsPerCall is how many members can be asked within the timeout of a call if none of them answers.
	attemptsPerCall = 3

	pingInterval = 10 * time.Second // etcd allows one ping every five seconds
	pingTimeout  = 5 * time.Second
)

// connect returns the client of the current member. All calls go to one member, until it fails: a client that takes turns
// would send every third write to a member that is cut off from the others.
func (s *Store) connect() (*clientv3.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil || s.closed.Err() != nil {
		return s.client, s.closed.Err()
	}
	tls, password, err := s.options.readSecrets()
	if err != nil {
		return nil, err
	}
	member := s.options.Endpoints[s.member%len(s.options.Endpoints)]
	client, err := clientv3.New(clientv3.Config{
		Context: s.closed, Endpoints: []string{member}, TLS: tls, Username: s.options.User, Password: password,
		DialTimeout: s.options.Timeout / attemptsPerCall, DialKeepAliveTime: pingInterval, DialKeepAliveTimeout: pingTimeout,
		MaxUnaryRetries: 1, // the client would also repeat writes
		Logger:          zap.NewNop(),
		DialOptions:     []grpc.DialOption{grpc.WithContextDialer(dialMember), grpc.WithChainUnaryInterceptor(failWithoutConnection)},
	})
	if err != nil {
		return nil, err
	}
	s.client = client
	return client, nil
}

// failWithoutConnection makes a call fail with the reason why there is no connection. By default, the client waits.
func failWithoutConnection(ctx context.Context, method string, req, reply any, c *grpc.ClientConn, call grpc.UnaryInvoker, o ...grpc.CallOption) error {
	return call(ctx, method, req, reply, c, append(o, grpc.WaitForReady(false))...)
}

// leaveMember makes the next call connect to the next member, with certificates and a password that are read again.
func (s *Store) leaveMember(client *clientv3.Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != client {
		return // another goroutine was faster
	}
	s.client, s.last = nil, nil // a restored cluster can reach the same revision again
	s.member++
	if client != nil {
		time.AfterFunc(s.options.Timeout, func() { _ = client.Close() }) // other calls may still get their answer
	}
}

// withTimeout returns a context that also ends when the store is closed.
func (s *Store) withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	stop := context.AfterFunc(s.closed, cancel)
	return ctx, func() { stop(); cancel() }
}

// callFunc asks one member.
type callFunc func(context.Context, *clientv3.Client) error

// retry asks one member after the other until one answers. Use it only for calls that may be repeated.
func (s *Store) retry(ctx context.Context, action string, call callFunc) error {
	ctx, cancel := s.withTimeout(ctx, s.options.Timeout)
	defer cancel()
	var reason error
	for delay := 20 * time.Millisecond; ; delay = min(2*delay, 500*time.Millisecond) {
		attempt, cancel := context.WithTimeout(ctx, s.options.Timeout/attemptsPerCall)
		err := s.callOnce(attempt, call)
		cancel()
		if err == nil {
			return nil
		}
		if reason == nil || !errors.Is(err, context.DeadlineExceeded) { // a timeout explains the least
			reason = err
		}
		if !isTransient(err) {
			return s.explainError(ctx, action, err)
		}
		if wake.Sleep(ctx, delay) != nil {
			return s.explainError(ctx, action, reason)
		}
	}
}

func (s *Store) callOnce(ctx context.Context, call callFunc) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	client, err := s.connect()
	if err == nil {
		err = call(ctx, client)
	}
	err = rpctypes.Error(err)
	if isUnavailable(err) || errors.Is(err, rpctypes.ErrAuthFailed) {
		s.leaveMember(client)
	}
	return err
}

// isUnavailable reports whether a member did not answer, or cannot speak for the cluster.
func isUnavailable(err error) bool {
	code := errorCode(err)
	return errors.Is(err, context.DeadlineExceeded) || code == codes.Unavailable || code == codes.DeadlineExceeded ||
		code == codes.Unknown && strings.Contains(err.Error(), "not a primary lessor") // a leader that was replaced
}

// isTransient reports whether another attempt may succeed.
func isTransient(err error) bool {
	return isUnavailable(err) ||
		errors.Is(err, context.Canceled) || errorCode(err) == codes.Canceled || // another call has left this member
		errors.Is(err, rpctypes.ErrInvalidAuthToken) || errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrAuthOldRevision)
}

func errorCode(err error) codes.Code {
	var known rpctypes.EtcdError
	if errors.As(err, &known) {
		return known.Code()
	}
	return status.Code(err)
}

// explainError returns an error that says where it happened, what was tried, why it failed and what to do.
func (s *Store) explainError(ctx context.Context, action string, err error) error {
	if ended := ctx.Err(); ended != nil && !errors.Is(err, ended) {
		err = fmt.Errorf("%w: %w", ended, err)
	}
	return fmt.Errorf("etcd at %s: %s: %w%s", strings.Join(s.options.Endpoints, ","), action, err, s.remedyFor(err))
}

func (s *Store) remedyFor(err error) string {
	o := &s.options
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return fmt.Sprintf(": let the user %s read and write every key under %s", o.User, o.Prefix)
	case errors.Is(err, rpctypes.ErrAuthFailed), errors.Is(err, rpctypes.ErrUserEmpty), errors.Is(err, rpctypes.ErrUserNotFound):
		return fmt.Sprintf(": check the user %q and the password in the file %q", o.User, o.PasswordFile)
	case errors.Is(err, rpctypes.ErrNoSpace):
		return ": compact and defragment it, or raise its --quota-backend-bytes, and disarm the alarm"
	case errors.Is(err, rpctypes.ErrTooManyOps):
		return ": let its --max-txn-ops be 128 at least"
	case isUnavailable(err):
		return ": see that most of its members are up and that this host reaches one of them"
	}
	return ""
}
