package main

import "k8s.io/client-go/rest"

// RESTConfig implements cluster.Configured, so that the webhook of gentle drains need not refuse the probe of a command.
func (c personalClient) RESTConfig() *rest.Config { return c.config }
