package linux

import "time"

// MoveTime implements provider.Provider. On a LAN, keepalived decides when an address moves.
func (host) MoveTime() time.Duration { return 0 }
