package etcd

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// ListVoters returns a peer URL of each member of the cluster that counts for its quorum.
func (s *Store) ListVoters(ctx context.Context) (urls []string, err error) {
	var list *clientv3.MemberListResponse
	err = s.retry(ctx, "list the members", func(ctx context.Context, c *clientv3.Client) (err error) {
		list, err = c.MemberList(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, member := range list.Members {
		if !member.IsLearner && len(member.PeerURLs) > 0 {
			urls = append(urls, member.PeerURLs[0])
		}
	}
	return urls, nil
}
