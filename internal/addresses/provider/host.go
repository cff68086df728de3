package provider

// APIError is the error of a host that has found its cloud in the metadata service, but cannot ask the API of that cloud for the rest.
type APIError struct{ Cause error }

func (e APIError) Error() string { return e.Cause.Error() }

func (e APIError) Unwrap() error { return e.Cause }
