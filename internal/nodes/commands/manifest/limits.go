package manifest

import (
	"bytes"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"

	"encoding/json/jsontext"
	yamlv4 "go.yaml.in/yaml/v4"
)

// The size of a file does not bound the memory that it needs: the three bytes of an empty container take 400 in Go, and an alias stands for
// any amount of text. docs/nodes/reference/files.md states these limits.
const (
	maxValues        = 1_000_000 // of one document
	minBytesPerEntry = 16        // of an object, for each mapping in its lists

	maxAliasBytes = 16 << 20  // that the aliases of all files add
	maxObjects    = 500_000   // of all files
	maxEntries    = 4_000_000 // mappings in the lists that are kept of all objects
	maxPodParts   = 1_000_000 // the containers and volumes among them, which have the largest Go types
)

// largeDocument is the size from which documents are read one at a time. Otherwise the memory would grow with the number of processors.
const largeDocument = 100 << 10

// budget counts what all files together need.
type budget struct {
	aliasBytes, objects, entries, podParts atomic.Int64

	exceeded atomic.Pointer[error] // the first limit that was passed
	large    sync.Mutex            // held while a large document is read
}

// err returns the first limit that the files have passed, or nil.
func (b *budget) err() error {
	if err := b.exceeded.Load(); err != nil {
		return *err
	}
	return nil
}

func (b *budget) exceed(err error) { b.exceeded.CompareAndSwap(nil, &err) }

// admit reports whether a document may be parsed.
func (b *budget) admit(d *document) bool {
	if b.err() != nil {
		return false
	}
	at := d.placeOfLine(firstContentLine(d.text))
	if mostValuesIn(d.text) > maxValues {
		b.exceed(at.errorf("the document has more than the limit of %d lines, commas, dashes and brackets: split it, or write the list as kubectl prints it", maxValues))
	} else if b.aliasBytes.Add(d.bytesOfAliases()) > maxAliasBytes {
		b.exceed(at.errorf("the aliases of the input stand for more than the limit of %d MiB: use fewer, or shorten their anchors", maxAliasBytes>>20))
	}
	return b.err() == nil
}

func (b *budget) countObjects(d *document, objects int) {
	if b.objects.Add(int64(objects)) > maxObjects {
		b.exceed(d.errorf("the input has more than the limit of %d objects: %s", maxObjects, readLess))
	}
}

func (b *budget) countEntriesOf(o Object) {
	count := countEntries(o.json)
	if b.podParts.Add(int64(count.podParts)) > maxPodParts {
		b.exceed(o.place.errorf("the objects have more than the limit of %d containers and volumes: %s", maxPodParts, readLess))
	}
	if b.entries.Add(int64(count.all)) > maxEntries {
		b.exceed(o.place.errorf("the objects have more than the limit of %d entries of lists: %s", maxEntries, readLess))
	}
}

// mostValuesIn counts the signs that can begin a value. It parses nothing, because the parser is what needs the memory.
func mostValuesIn(text []byte) (count int) {
	for _, sign := range []string{"\n", "\r", "\u0085", "\u2028", "\u2029", ",", "[", "{", "- ", "? "} {
		count += bytes.Count(text, []byte(sign))
	}
	return count
}

var (
	mayHaveAnchor = regexp.MustCompile(`&[\w-]`)
	mayHaveAlias  = regexp.MustCompile(`\*[\w-]`)
)

// bytesOfAliases returns how much longer the document is with its aliases written out. The parser limits only their number.
func (d *document) bytesOfAliases() (added int64) {
	if !mayHaveAnchor.Match(d.text) || !mayHaveAlias.Match(d.text) {
		return 0
	}
	anchored := map[*yamlv4.Node]int64{}
	var sizeOf func(n *yamlv4.Node) int64
	sizeOf = func(n *yamlv4.Node) int64 {
		if n.Alias != nil {
			added += anchored[n.Alias]
			return anchored[n.Alias]
		}
		size := int64(len(n.Value)) + 1
		for _, child := range n.Content {
			size = min(size+sizeOf(child), maxAliasBytes+1) // anchors that use each other could overflow
		}
		if n.Anchor != "" {
			anchored[n] = size
		}
		return size
	}
	sizeOf(d.tree())
	return added
}

// entries counts the mappings in the lists of an object. Each becomes a Go struct, however little it says.
type entries struct{ all, podParts int }

func countEntries(object []byte) (count entries) {
	from := jsontext.NewDecoder(bytes.NewBuffer(object), jsontext.AllowDuplicateNames(true))
	var lists []string // the names of those that are open
	for {
		around, _ := from.StackIndex(from.StackDepth())
		token, err := from.ReadToken()
		if err != nil {
			return count
		}
		switch kind := token.Kind(); {
		case kind == '[' && from.StackDepth() > maxPodPartDepth:
			lists = append(lists, "")
		case kind == '[':
			lists = append(lists, from.StackPointer().LastToken())
		case kind == ']':
			lists = lists[:len(lists)-1]
		case around == '[' && (kind == '{' || kind == 'n'):
			count.all++
			if slices.Contains(podParts, lists[len(lists)-1]) {
				count.podParts++
			}
		}
	}
}

var podParts = []string{"containers", "initContainers", "ephemeralContainers", "volumes"}

// maxPodPartDepth is where a CronJob has its containers. To name deeper lists would take quadratic time.
const maxPodPartDepth = 7

// checkEntries refuses an object whose Go value would be many times as large as its text.
func (it item) checkEntries() error {
	if count := countEntries(it.json).all; count > len(it.json)/minBytesPerEntry {
		return it.placeOf("").errorf("%s has %d entries of lists in %d bytes, and the limit is one in %d bytes: remove the empty ones", it.Kind, count, len(it.json), minBytesPerEntry)
	}
	return nil
}
