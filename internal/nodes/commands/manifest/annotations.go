package manifest

import (
	"fmt"

	"encoding/json/jsontext"
	"k8s.io/apimachinery/pkg/api/validation"
)

// checkAnnotation refuses a value that no API server would store. A plan repeats the reason in accept-gaps, so a long one needs much memory.
func checkAnnotation(key string, bytes int) error {
	const limit = validation.TotalAnnotationSizeLimitB
	if bytes <= limit {
		return nil
	}
	return fmt.Errorf("%.100s has %d bytes, but Kubernetes allows %d for all annotations: shorten it", key, bytes, limit)
}

// checkQuotedAnnotation is checkAnnotation for a string of JSON, whose escapes do not count.
func checkQuotedAnnotation(key string, quoted []byte) error {
	if checkAnnotation(key, len(quoted)) == nil {
		return nil
	}
	value, err := jsontext.AppendUnquote(nil, quoted)
	if err != nil {
		return checkAnnotation(key, len(quoted))
	}
	return checkAnnotation(key, len(value))
}

// checkAnnotations returns a mistake if one of the annotations of tasuki is too long.
func (o Other) checkAnnotations(at place) error {
	for key, value := range o.Annotations {
		if err := checkAnnotation(key, len(value)); err != nil {
			return at.errorf("%s %s: %v", o.Kind, o.Name, err)
		}
	}
	return nil
}
