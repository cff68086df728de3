package capture

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Pool is the spec of a MobilityPool: addresses that move between its members.
type Pool struct {
	Name      string        `yaml:"-"`
	Prefix    netip.Prefix  `yaml:"prefix"`
	Addresses []Address     `yaml:"addresses"` // sorted, without duplicates
	Mode      Mode          `yaml:"mode"`
	Deliver   Delivery      `yaml:"deliver"`
	Sites     []Site        `yaml:"sites"`
	Health    *HealthCheck  `yaml:"health"`                  // nil if the members have no service that is checked
	OnAcquire []string      `yaml:"onAcquire"`               // the command to run when the host has got an address
	OnRelease []string      `yaml:"onRelease"`               // the command to run when it has lost one
	Hold      time.Duration `yaml:"deprovisionHoldDuration"` // how long an address stays when nobody is to hold it
	LeaseTTL  time.Duration `yaml:"leaseTTL"`
	Members   []Member      `yaml:"members"`
	// NodeSelector replaces Members: all Kubernetes Nodes with these labels are members, and each joins by itself.
	NodeSelector map[string]string `yaml:"nodeSelector"`
	// RouteTables are route tables of AWS. If there are some, a holder gets each address by a route in all of them.
	RouteTables []string `yaml:"routeTables"`
	// SaysStartsWithAddress is nil if the pool does not say whether its service starts with the address.
	SaysStartsWithAddress *bool `yaml:"startsWithAddress"`
	// WaitsForLease means that the user has set LeaseTTL. Then no member counts as dead before its lease has ended.
	WaitsForLease bool `yaml:"-"`
}

// NeedsHolder reports whether addresses with this home site should be on a member.
func (p *Pool) NeedsHolder(home string) bool { return home != "" || p.Deliver == DeliverToHost }

// MayHold reports whether a member could ever hold addresses with this home site.
func (p *Pool) MayHold(m *Member, home string) bool {
	return p.NeedsHolder(home) && (home == "" || home != m.Site)
}

// StartsWithAddress reports whether the health check of a good member may fail until the member has the addresses.
func (p *Pool) StartsWithAddress() bool {
	starts := len(p.OnAcquire) > 0
	if p.SaysStartsWithAddress != nil {
		starts = *p.SaysStartsWithAddress
	}
	return p.Health != nil && starts || len(p.CheckedAddresses()) > 0
}

// StartIsGuessed reports whether only onAcquire suggests that the service starts with the address. The command may as well send a message,
// and then an unhealthy standby is broken.
func (p *Pool) StartIsGuessed() bool {
	return p.SaysStartsWithAddress == nil && p.Health != nil && len(p.OnAcquire) > 0 && len(p.CheckedAddresses()) == 0
}

// CheckedAddresses returns the addresses of the pool that its health check names.
func (p *Pool) CheckedAddresses() (checked []netip.Addr) {
	if p.Health == nil {
		return nil
	}
	check := p.Health.HTTP + p.Health.TCP + strings.Join(p.Health.Command, " ")
	for _, text := range addressInText.FindAllString(check, -1) {
		named, err := netip.ParseAddr(text)
		if err == nil && slices.ContainsFunc(p.Addresses, func(a Address) bool { return a.Addr == named }) {
			checked = append(checked, named)
		}
	}
	return checked
}

var addressInText = regexp.MustCompile(`\d+(\.\d+){3}|([[:xdigit:]]*:){2,}[[:xdigit:]]*`)

// needsForwarding reports whether the NIC of a holder must pass traffic of addresses that are not its own.
func (p *Pool) needsForwarding() bool { return p.Deliver != DeliverToHost || len(p.RouteTables) > 0 }

// Delivery is where the traffic of an address goes when it has reached its holder.
type Delivery string

// The deliveries. Without one, the agent changes nothing on the host.
const (
	DeliverToHost Delivery = "host" // the holder itself has the address, for a service that runs there
	DeliverToSite Delivery = "site" // the holder forwards it to the home site of the address
)

// Site says how a holder reaches the addresses whose home site it is.
type Site struct {
	Name   string     `yaml:"name"`
	Via    netip.Addr `yaml:"via"`
	Device string     `yaml:"device"`
}

// HealthCheck finds out whether the service of a member works. Exactly one of HTTP, TCP and Command is set.
type HealthCheck struct {
	HTTP          string        `yaml:"http"`
	TCP           string        `yaml:"tcp"`
	Command       []string      `yaml:"command"`
	Interval      time.Duration `yaml:"interval"`
	RetryInterval time.Duration `yaml:"retryInterval"` // after a failure of a service that worked
	CAFile        string        `yaml:"caFile"`        // for an HTTP check with https
	Timeout       time.Duration `yaml:"timeout"`
	Failures      int           `yaml:"failures"`  // so many in a row make a member unhealthy
	Successes     int           `yaml:"successes"` // so many in a row make it healthy again
	// PacedByUser means that the user has chosen how long the service may fail. Then the time of a move does not come on top.
	PacedByUser bool `yaml:"-"`
}

func (h *HealthCheck) isPacedByUser() bool { return h != nil && h.PacedByUser }

func (h *HealthCheck) interval() time.Duration {
	if h == nil {
		return 0
	}
	return h.Interval
}

// recoveryTime returns how long a service that works again still counts as unhealthy.
func (h *HealthCheck) recoveryTime() time.Duration {
	if h == nil {
		return 0
	}
	return time.Duration(h.Successes) * h.Interval
}

// PoolMember identifies a member of a pool.
type PoolMember struct{ Pool, Node string }

// MemberNIC is a NIC that a member has, or once had.
type MemberNIC struct {
	Pool string `json:"pool"`
	Node string `json:"node"`
	NIC  string `json:"nic"`
}

// Address is a floating IP address and its home.
type Address struct {
	Addr  netip.Addr `yaml:"address"`
	Owner Location   `yaml:"owner"`
	// TakeFrom is a NIC outside of the pool from which the members may take the address.
	TakeFrom string `yaml:"takeFrom"`

	// AWS only.
	AllocationID     string `yaml:"allocationID"`     // the address is this Elastic IP
	ElasticIP        string `yaml:"elasticIP"`        // the allocation ID of an Elastic IP that leads to this private address
	ReplaceElasticIP bool   `yaml:"replaceElasticIP"` // another Elastic IP that is in the way may lose its association
	// PrivateAddresses has one address for each subnet of the members. The Elastic IP of AllocationID leads there, and not to the primary address.
	PrivateAddresses []netip.Prefix `yaml:"privateAddresses"`
}

// PrivateAddressFor returns the one of PrivateAddresses that is in the subnet of a primary address. It is zero if there is none.
func (a *Address) PrivateAddressFor(primary netip.Addr) netip.Addr {
	for _, p := range a.PrivateAddresses {
		if p.Contains(primary) {
			return p.Addr()
		}
	}
	return netip.Addr{}
}

// Location is the home of an address. Members of this site never hold the address.
type Location struct {
	Node string `yaml:"node"`
	Site string `yaml:"site"`
}

// Role is the kind of network that a member is in.
type Role string

// The roles.
const (
	RoleOnPrem Role = "onprem"
	RoleCloud  Role = "cloud"
)

// Method is how a member captures an address.
type Method string

// The methods.
const (
	SecondaryIP Method = "provider-secondary-ip"
	ProxyARP    Method = "proxy-arp"
)

// Member is a host of a pool.
type Member struct {
	Node        string `yaml:"node"`
	Site        string `yaml:"site"`
	Role        Role   `yaml:"role"`
	Placement   `yaml:"placement"`
	Maintenance `yaml:"maintenance"`
	Capture     Capture `yaml:"capture"`
}

// Placement names the group of members that replace each other.
type Placement struct {
	Group    string `yaml:"group"`
	Priority int    `yaml:"priority"` // the lowest number wins
}

// Maintenance is what an operator has planned for a member.
type Maintenance struct {
	Drain bool `yaml:"drain"`
}

// Capture says where and how a member captures addresses.
type Capture struct {
	Method Method `yaml:"type"`

	// SecondaryIP only.
	ProviderRef string `yaml:"providerRef"`
	NIC         string `yaml:"nicRef"`

	// ProxyARP only.
	Interface     string `yaml:"interface"`
	GratuitousARP bool   `yaml:"gratuitousARP"`
	ActiveWhen    `yaml:"activeWhen"`
}

// ActiveWhen names the VRRP instance that must be MASTER before a member answers.
type ActiveWhen struct {
	Type     string `yaml:"type"`
	Instance string `yaml:"instance"`
}

// IsGrouped reports whether the member belongs to a group whose members replace each other. Only a member on a LAN without a placement
// group does not.
func (m *Member) IsGrouped() bool { return m.Group != "" || m.Role != RoleOnPrem }

// Domain returns the domain of a member. The members of a placement group share one, and so do the members in one cloud without a group.
func (m *Member) Domain() Domain {
	scope := ""
	switch {
	case m.Group != "":
		scope = ":placement:" + m.Group
	case !m.IsGrouped():
		scope = ":node:" + m.Node
	}
	if m.Role == RoleOnPrem {
		return Domain("onprem:" + m.Site + scope)
	}
	return Domain("provider:" + m.Capture.ProviderRef + scope)
}
