package etcd

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
)

// The values of the keys. Their JSON is compared as text when a value is replaced.
type (
	claimRecord struct {
		Epoch  capture.Epoch  `json:"epoch"`
		Holder capture.Holder `json:"holder"`
	}
	homeRecord struct {
		Node  string `json:"node"`
		Site  string `json:"site"`
		Epoch uint64 `json:"epoch"`
	}
	memberRecord struct {
		NIC       string `json:"nic"`
		Unhealthy bool   `json:"unhealthy"`
		Leaving   bool   `json:"leaving,omitempty"` // earlier versions do not know it
		Config    string `json:"config"`
	}
	leaseRecord struct {
		TTL   string `json:"ttl"`
		Agent string `json:"agent,omitempty"` // who renews the lease
	}
)

// keyOf joins the parts of a key below the prefix. Parts may contain any character.
func (s *Store) keyOf(parts ...string) string {
	for i := range parts {
		parts[i] = url.PathEscape(parts[i])
	}
	return s.options.Prefix + strings.Join(parts, "/")
}

func (s *Store) claimKey(k capture.Key) string {
	return s.keyOf("claims", k.Pool, capture.FormatAddress(k.Address), string(k.Domain))
}

func encodeRecord(record any) string {
	text, err := json.Marshal(record)
	if err != nil {
		panic(err) // records contain only strings and numbers
	}
	return string(text)
}

// decodeRecord reads a record that encodeRecord wrote. It refuses everything else, also other JSON with the same meaning:
// such a record could never be replaced.
func decodeRecord[R any](kv *mvccpb.KeyValue) (record R, err error) {
	err = json.Unmarshal(kv.Value, &record)
	if expected := encodeRecord(record); err == nil && expected != string(kv.Value) {
		err = fmt.Errorf("it should be %s", expected)
	}
	return record, err
}

func decodeClaim(kv *mvccpb.KeyValue) (capture.Claim, error) {
	record, err := decodeRecord[claimRecord](kv)
	if err == nil && record.Epoch == 0 {
		err = errors.New("it has no epoch")
	}
	return capture.Claim(record), describeDamage(kv, err)
}

// describeDamage adds to an error which key is wrong and what to do. An epoch is never guessed.
func describeDamage(kv *mvccpb.KeyValue, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("key %s with value %q was not written by tasuki: %w: correct it with etcdctl, or delete it: "+
		"the agents then take the epoch up above what their journals know", kv.Key, kv.Value, err)
}

// partsOfKey is how many parts a key has, by the first one.
var partsOfKey = map[string]int{"claims": 4, "homes": 3, "members": 3, "drains": 2, "alive": 2}

// addToState adds what one key says to a state. It ignores keys of an unknown kind, which a newer version may write.
func (s *Store) addToState(state *claims.State, kv *mvccpb.KeyValue) error {
	parts := strings.Split(strings.TrimPrefix(string(kv.Key), s.options.Prefix), "/")
	switch partsOfKey[parts[0]] {
	case 0:
		return nil
	case len(parts):
	default:
		return describeDamage(kv, fmt.Errorf("its name has %d parts", len(parts)))
	}
	for i := range parts {
		var err error
		if parts[i], err = url.PathUnescape(parts[i]); err != nil {
			return describeDamage(kv, err)
		}
	}
	var address netip.Addr
	if parts[0] == "claims" || parts[0] == "homes" {
		if err := address.UnmarshalText([]byte(parts[2])); err != nil {
			return describeDamage(kv, err)
		}
	}
	switch parts[0] {
	case "claims":
		claim, err := decodeClaim(kv)
		state.Claims[capture.Key{Pool: parts[1], Address: address, Domain: capture.Domain(parts[3])}] = claim
		return err
	case "homes":
		record, err := decodeRecord[homeRecord](kv)
		state.Homes[capture.Home{Pool: parts[1], Addr: address}] = record.home()
		return describeDamage(kv, err)
	case "members":
		record, err := decodeRecord[memberRecord](kv)
		state.Members[capture.PoolMember{Pool: parts[1], Node: parts[2]}] = claims.Member(record)
		return describeDamage(kv, err)
	case "drains":
		state.Drained = append(state.Drained, parts[1])
	case "alive":
		state.Alive = append(state.Alive, parts[1])
	}
	return nil
}

func (r homeRecord) home() claims.HomeRecord {
	return claims.HomeRecord{Location: capture.Location{Node: r.Node, Site: r.Site}, Epoch: r.Epoch}
}
