package azure

import "time"

// MoveTime implements provider.Provider. Nobody has the address during the second write of a move, which can take half a minute or more.
// The time is also longer than the pauses of up to 30 seconds in which Azure maintains a machine.
func (*armProvider) MoveTime() time.Duration { return 35 * time.Second }
