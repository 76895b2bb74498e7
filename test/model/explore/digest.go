package explore

import (
	"crypto/sha256"
	"encoding/binary"
	"reflect"
	"slices"
	"unsafe"
)

// digest identifies a state.
type digest [16]byte

// digest hashes everything that pointer leads to. Functions count as equal.
func (m *mirror) digest(pointer any) digest {
	m.buffer = m.appendValue(m.buffer[:0], reflect.ValueOf(pointer).Elem())
	sum := sha256.Sum256(m.buffer)
	return digest(sum[:])
}

func (m *mirror) appendValue(b []byte, v reflect.Value) []byte {
	if !v.CanAddr() {
		v = shallowCopy(v).Elem()
	}
	return m.appendAt(b, m.layoutOf(v.Type()), v.Addr().UnsafePointer())
}

// appendAt encodes the value at p, such that different values have different encodings.
func (m *mirror) appendAt(b []byte, l *layout, p unsafe.Pointer) []byte {
	for _, s := range l.plain {
		b = append(b, unsafe.Slice((*byte)(unsafe.Add(p, s.offset)), s.size)...)
	}
	for i := range l.refs {
		switch r := &l.refs[i]; {
		case r.treatment >= ignored:
		case r.isNil(p):
			b = appendCount(b, 0) // like an empty string, slice or map
		default:
			b = m.appendReference(b, r.in(p), r.treatment)
		}
	}
	return b
}

func (m *mirror) appendReference(b []byte, v reflect.Value, how treatment) []byte {
	switch v.Kind() {
	case reflect.String:
		return append(appendCount(b, v.Len()), v.String()...)
	case reflect.Pointer:
		return m.appendValue(appendCount(b, 1), v.Elem())
	case reflect.Interface:
		name := v.Elem().Type().String()
		return m.appendValue(append(appendCount(b, len(name)), name...), v.Elem())
	case reflect.Map:
		var pairs []string
		for key, value := range pairsOf(v) {
			longer := m.appendValue(m.appendValue(b, key), value)
			pairs, b = append(pairs, string(longer[len(b):])), longer[:len(b)]
		}
		slices.Sort(pairs)
		return appendAll(b, pairs)
	case reflect.Slice:
		if how == asSet {
			return appendAll(b, m.distinct(v))
		}
		b = appendCount(b, v.Len())
		l := m.layoutOf(v.Type().Elem())
		for i := range uintptr(v.Len()) {
			b = m.appendAt(b, l, unsafe.Add(v.UnsafePointer(), i*l.size))
		}
	}
	return b
}

// distinct encodes the elements of a slice, each where it occurs first.
func (m *mirror) distinct(v reflect.Value) (list []string) {
	for i := range v.Len() {
		if e := string(m.appendValue(nil, v.Index(i))); !slices.Contains(list, e) {
			list = append(list, e)
		}
	}
	return list
}

func appendAll(b []byte, list []string) []byte {
	b = appendCount(b, len(list))
	for _, e := range list {
		b = append(b, e...)
	}
	return b
}

func appendCount(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }
