package cluster

import (
	"regexp"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// IsRefusal reports whether admission has refused a pod. A webhook that does not answer causes an internal error.
func IsRefusal(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsNotFound(err) || apierrors.IsInternalError(err) || IsDenial(err)
}

var (
	deniedByPolicy = regexp.MustCompile(` denied (the )?request`)
	deniedByRoles  = regexp.MustCompile(` cannot \w+ resource `)
)

// IsDenial reports whether a webhook or an admission policy has denied a request. Their authors choose the status code.
func IsDenial(err error) bool { return err != nil && deniedByPolicy.MatchString(err.Error()) }

// lacksRight reports whether a request has not even reached admission.
func lacksRight(err error) bool {
	return apierrors.IsForbidden(err) && deniedByRoles.MatchString(err.Error())
}

// LacksDryRun reports whether a webhook with side effects has made the API server refuse a dry run.
func LacksDryRun(err error) bool {
	return apierrors.IsBadRequest(err) && strings.HasSuffix(err.Error(), "does not support dry run")
}

func unlessForbidden(err error) error {
	if apierrors.IsForbidden(err) {
		return nil
	}
	return err
}
