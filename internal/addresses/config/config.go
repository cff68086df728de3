package config

import (
	"fmt"
	"iter"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/azureblob"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/etcd"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/kubernetes"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/ocibucket"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/s3"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// Config is a valid configuration. All defaults are filled in.
type Config struct {
	Pools    []capture.Pool              // sorted by name; their addresses are sorted, too
	Profiles map[string]provider.Profile // by the providerRef of the members
	Policy   capture.Policy              // without a ProviderActionPolicy, it has the modes of the pools
	Store    ClaimsStore

	Files  []string // sorted by name
	Digest string   // differs when the content of the files differs
}

// ClaimsStore is the spec of a ClaimsStore. The zero value is the claims file of this host.
type ClaimsStore struct {
	// Type is `s3`, `azure`, `oci`, `kubernetes`, `etcd`, or `sqlite` for the local file. Default: the one whose field is there.
	//
	// Of the next fields, only that of the type is not nil.
	Type       string              `yaml:"type"`
	Etcd       *etcd.Options       `yaml:"etcd"` // nil unless this is the type; so are the next ones
	Kubernetes *kubernetes.Options `yaml:"kubernetes"`
	S3         *s3.Options         `yaml:"s3"`
	Azure      *azureblob.Options  `yaml:"azure"`
	OCI        *ocibucket.Options  `yaml:"oci"`
}

// Equals reports whether both name the same store, with the same settings.
func (s ClaimsStore) Equals(other ClaimsStore) bool {
	s.Type, other.Type = "", "" // it has a default
	return reflect.DeepEqual(s, other)
}

// IsShared reports whether the agents of all hosts use this store. A local file serves the agents of one host.
func (s ClaimsStore) IsShared() bool {
	return s.Etcd != nil || s.Kubernetes != nil || s.S3 != nil || s.Azure != nil || s.OCI != nil
}

// Load reads a file, or all *.yaml and *.yml files of a directory. Warnings name valid settings
// that have no effect or a surprising one. The error joins all problems of all files.
func Load(path string) (config *Config, warnings []string, err error) {
	return Read(path).Parse()
}

// Reading is what the files of a configuration were at one time.
type Reading struct {
	path  string
	files []file
	err   error
}

// Read reads a file, or the files of a directory. If that fails, Parse says why.
func Read(path string) Reading {
	files, err := readFiles(path)
	return Reading{path, files, err}
}

// Parse returns what Load would have returned at the time of the reading.
func (r Reading) Parse() (config *Config, warnings []string, err error) {
	if r.err != nil {
		return nil, nil, fmt.Errorf("configuration: %w", r.err)
	}
	return parseFiles(r.path, r.files)
}

func parseFiles(path string, files []file) (*Config, []string, error) {
	var docs []*document
	for _, f := range files {
		docs = append(docs, parseDocuments(f)...)
	}
	if problems := validate(path, docs); len(problems) > 0 {
		return nil, nil, joinProblems(problems)
	}
	c := &Config{Profiles: map[string]provider.Profile{}, Policy: capture.Policy{Modes: map[string]capture.Mode{}, MaxPerRun: maxPerRun}, Digest: digestFiles(files)}
	for _, f := range files {
		c.Files = append(c.Files, f.name)
	}
	for _, d := range docs {
		switch spec := d.spec.(type) {
		case *capture.Pool:
			c.Pools = append(c.Pools, *spec)
		case *provider.Profile:
			c.Profiles[d.name] = *spec
		case *policy:
			c.Policy = spec.Policy
		case *ClaimsStore:
			c.Store = *spec
		}
	}
	if c.Policy.Modes != nil {
		c.Policy.Modes = capture.ModesOf(c.Pools)
	}
	warnings := findWarnings(c, docs)
	slices.SortFunc(c.Pools, func(a, b capture.Pool) int { return strings.Compare(a.Name, b.Name) })
	for _, p := range c.Pools {
		slices.SortFunc(p.Addresses, func(a, b capture.Address) int { return a.Addr.Compare(b.Addr) })
	}
	return c, warnings, nil
}

// maxPerRun is as much as a ProviderActionPolicy can allow.
const maxPerRun = 1_000_000

// HasMember reports whether a node is a member of any pool.
func (c *Config) HasMember(node string) bool { return slices.Contains(c.Nodes(), node) }

// MembershipsOf returns the pools that a node belongs to, each with the entry of the node in its list of members.
func (c *Config) MembershipsOf(node string) iter.Seq2[*capture.Pool, *capture.Member] {
	return func(yield func(*capture.Pool, *capture.Member) bool) {
		for i := range c.Pools {
			for j := range c.Pools[i].Members {
				if m := &c.Pools[i].Members[j]; m.Node == node && !yield(&c.Pools[i], m) {
					return
				}
			}
		}
	}
}

// Providers returns the provider of each providerRef.
func (c *Config) Providers() map[string]string {
	providers := make(map[string]string, len(c.Profiles))
	for ref, p := range c.Profiles {
		providers[ref] = p.Provider
	}
	return providers
}

// TargetOf returns the NIC that a member captures with.
func (c *Config) TargetOf(m *capture.Member) capture.Target {
	if m.Capture.Method == capture.ProxyARP {
		return capture.Target{Provider: capture.Linux, NIC: m.Capture.Interface}
	}
	return capture.Target{Provider: c.Profiles[m.Capture.ProviderRef].Provider, ProviderRef: m.Capture.ProviderRef, NIC: m.Capture.NIC}
}

// ProfileOf returns the profile of the provider of a NIC, with the pools that use the NIC.
func (c *Config) ProfileOf(t capture.Target) provider.Profile {
	profile := c.findProfile(t)
	profile.Scope = &provider.Scope{}
	for i := range c.Pools {
		if slices.ContainsFunc(c.Pools[i].Members, func(m capture.Member) bool { return m.Capture.NIC == t.NIC }) {
			profile.Scope.Pools = append(profile.Scope.Pools, &c.Pools[i])
		}
	}
	return profile
}

func (c *Config) findProfile(t capture.Target) provider.Profile {
	if t.Provider == capture.Linux {
		return provider.Profile{Provider: capture.Linux}
	}
	if p, ok := c.Profiles[t.ProviderRef]; ok || len(c.Profiles) != 1 {
		return p
	}
	for _, p := range c.Profiles { // the only one may have had another name when an address was placed
		if p.Provider == t.Provider {
			return p
		}
	}
	return provider.Profile{}
}

// ParseAddress parses an address that a person has typed. The error says what to write instead.
func ParseAddress(text string) (netip.Addr, error) {
	addr, err := netip.ParseAddr(text)
	if err == nil {
		return addr, nil
	}
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return addr, fmt.Errorf("address %q has a length: write %s", text, prefix.Addr())
	}
	return addr, fmt.Errorf("address %q is not an IP address: write one such as 10.0.0.1 or 2001:db8::1", text)
}
