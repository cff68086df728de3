package loop

import (
	"cmp"
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
)

// PreflightTimeout is the longest time to wait for an API server that does not answer.
const PreflightTimeout = 30 * time.Second

// MaxDenials is how often in a row a right must be denied. An API server that has just started denies everything until it
// has read the roles.
const MaxDenials = 5

// AskUntilAnswered repeats a request every second until the answer is final or ctx ends. It returns the last error.
func AskUntilAnswered(ctx context.Context, request func(context.Context) error) error {
	var last error
	denials := 0
	err := wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		last = request(ctx)
		if IsDenied(last) {
			denials++
			return denials == MaxDenials, nil
		}
		denials = 0
		return last == nil || meta.IsNoMatchError(last) || apierrors.IsNotFound(last) || apierrors.IsAlreadyExists(last) || apierrors.IsInvalid(last) || apierrors.IsBadRequest(last), nil
	})
	return cmp.Or(last, err)
}

// IsDenied reports whether the API server has refused the account.
func IsDenied(err error) bool { return apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) }
