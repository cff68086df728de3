package dependency

import (
	"context"
	"fmt"
	"net/url"
)

// FindLostQuorum says whether etcd loses its majority when the holder dies, and what to do. Voters has a URL of each voting member.
// It returns "" if a majority is left, and an error if that is not known.
func (c Checker) FindLostQuorum(ctx context.Context, voters []string) (string, error) {
	var onHolder, elsewhere int
	var doubt error
	for _, voter := range voters {
		isOnHolder, err := c.runsOnHolder(ctx, voter)
		switch {
		case err != nil:
			doubt = fmt.Errorf("whether the etcd member %s runs on the holder: %w", voter, err)
		case isOnHolder:
			onHolder++
		default:
			elsewhere++
		}
	}
	quorum := len(voters)/2 + 1
	switch {
	case elsewhere >= quorum:
		return "", nil
	case len(voters)-onHolder >= quorum:
		return "", doubt
	}
	return fmt.Sprintf("when the holder dies, etcd loses its quorum, and nobody can take over: the holder %s runs %d of its %d voting members: run etcd on three machines",
		c.Holder.Node, onHolder, len(voters)), nil
}

func (c Checker) runsOnHolder(ctx context.Context, voter string) (bool, error) {
	peer, err := url.Parse(voter)
	if err != nil {
		return false, err
	}
	addrs, err := c.Network.LookUp(ctx, peer.Hostname())
	return all(addrs, c.isOnHolder), err
}
