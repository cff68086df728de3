package aws

import "time"

// MoveTime implements provider.Provider. A move is one call. The traffic follows within seconds, and all connections break.
func (*ec2Provider) MoveTime() time.Duration { return 2500 * time.Millisecond }
