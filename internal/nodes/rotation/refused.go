package rotation

// RefusedSuccessors describes each workload that has lost a pod in this rotation, and gets no new one. Only the commands ask.
func (r *Underway) RefusedSuccessors() []string {
	if r.policy == nil {
		return nil
	}
	return r.ledger().WithoutSuccessors()
}
