package real

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/test/internal/realcluster"
)

// workload is the value of the label "workload" on the pods of a server.
type workload string

const (
	nginx          workload = "nginx"
	nginxPreStop   workload = "nginx-prestop"
	etcd           workload = "etcd"
	postgresSingle workload = "postgres-single"
	postgresPair   workload = "postgres-pair"
	valkey         workload = "valkey"
)

var allWorkloads = []workload{nginx, nginxPreStop, etcd, postgresSingle, postgresPair, valkey}

// server is a workload behind its Service.
type server struct {
	name workload
	protocol
}

// protocol sends each request on a new connection, and never repeats one.
type protocol interface {
	// request writes the key, if the server keeps data.
	request(ctx context.Context, key string) error
}

// store is the protocol of a server that keeps data.
type store interface {
	protocol
	readKeys(ctx context.Context) ([]string, error)
}

// findServers returns when each server has answered.
func (r *run) findServers() []server {
	// The clients count each error themselves.
	logging.Disable()
	all := []server{
		{nginx, webServer(r.addressOf("nginx"))},
		{nginxPreStop, webServer(r.addressOf("nginx-prestop"))},
		{etcd, etcdServer(r.addressOf("etcd"))},
		{postgresSingle, r.createTable("postgres-single")},
		{postgresPair, r.createTable("postgres-pair")},
		{valkey, valkeyServer(r.addressIn(realcluster.CacheNamespace, "valkey"))},
	}
	for _, s := range all {
		r.await(string(s.name)+" answers", func() error { return s.ask(r.Context(), "first") })
	}
	return all
}

// requestTimeout is how long a client waits for an answer.
const requestTimeout = 3 * time.Second

func (s server) ask(ctx context.Context, key string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return s.request(ctx, key)
}

func (r *run) addressOf(service string) string { return r.addressIn(realcluster.Namespace, service) }

func (r *run) addressIn(namespace, service string) string {
	var s corev1.Service
	r.must(r.cluster.Client.Get(r.Context(), client.ObjectKey{Namespace: namespace, Name: service}, &s))
	return net.JoinHostPort(s.Spec.ClusterIP, strconv.Itoa(int(s.Spec.Ports[0].Port)))
}

type webServer string

var httpClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

func (address webServer) request(ctx context.Context, _ string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+string(address), nil)
	if err != nil {
		return err
	}
	response, err := httpClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the answer is %s", response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

type etcdServer string

// connect fails at once if the Service refuses the connection. etcd's own client would try again until its time is over.
func (address etcdServer) connect() (*grpc.ClientConn, error) {
	return grpc.NewClient(string(address), grpc.WithTransportCredentials(insecure.NewCredentials()))
}

func (address etcdServer) request(ctx context.Context, key string) error {
	connection, err := address.connect()
	if err != nil {
		return err
	}
	defer connection.Close()
	_, err = etcdserverpb.NewKVClient(connection).Put(ctx, &etcdserverpb.PutRequest{Key: []byte(key)})
	return err
}

func (address etcdServer) readKeys(ctx context.Context) (keys []string, err error) {
	connection, err := address.connect()
	if err != nil {
		return nil, err
	}
	defer connection.Close()
	// This range has all keys.
	all := &etcdserverpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, KeysOnly: true}
	answer, err := etcdserverpb.NewKVClient(connection).Range(ctx, all)
	for _, pair := range answer.GetKvs() {
		keys = append(keys, string(pair.Key))
	}
	return keys, err
}

// postgresServer is a connection string.
type postgresServer string

// tableOfKeys is harmless if the table exists. A database that has lost its disk then shows its loss as missing keys.
const tableOfKeys = "CREATE TABLE IF NOT EXISTS keys (key text)"

func (r *run) createTable(name string) postgresServer {
	var secret corev1.Secret
	r.must(r.cluster.Client.Get(r.Context(), client.ObjectKey{Namespace: realcluster.Namespace, Name: name + "-app"}, &secret))
	s := postgresServer(fmt.Sprintf("postgres://app:%s@%s/app?sslmode=disable", secret.Data["password"], r.addressOf(name+"-rw")))
	r.await(name+" has its table", func() error { return s.execute(r.Context(), tableOfKeys) })
	return s
}

func (s postgresServer) execute(ctx context.Context, statement string, args ...any) error {
	connection, err := pgx.Connect(ctx, string(s))
	if err != nil {
		return err
	}
	defer connection.Close(ctx)
	_, err = connection.Exec(ctx, statement, args...)
	return err
}

func (s postgresServer) request(ctx context.Context, key string) error {
	return s.execute(ctx, "INSERT INTO keys VALUES ($1)", key)
}

func (s postgresServer) readKeys(ctx context.Context) ([]string, error) {
	connection, err := pgx.Connect(ctx, string(s))
	if err != nil {
		return nil, err
	}
	defer connection.Close(ctx)
	if _, err := connection.Exec(ctx, tableOfKeys); err != nil {
		return nil, err
	}
	// CollectRows returns the error of the query.
	rows, _ := connection.Query(ctx, "SELECT key FROM keys")
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

type valkeyServer string

func (address valkeyServer) connect() *redis.Client {
	const never = -1
	return redis.NewClient(&redis.Options{Addr: string(address), MaxRetries: never, DialerRetries: 1, ContextTimeoutEnabled: true, Protocol: 2, DisableIdentity: true})
}

func (address valkeyServer) request(ctx context.Context, key string) error {
	connection := address.connect()
	defer connection.Close()
	return connection.SAdd(ctx, "keys", key).Err()
}

func (address valkeyServer) readKeys(ctx context.Context) ([]string, error) {
	connection := address.connect()
	defer connection.Close()
	return connection.SMembers(ctx, "keys").Result()
}
