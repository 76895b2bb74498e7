package explore

import (
	"fmt"
	"iter"
	"maps"
	"reflect"
	"unsafe"
)

// layout says where the values of a type keep what. It comes from reflection, so a new field of
// consensus.Core is copied and hashed without anybody having to think of it.
type layout struct {
	size  uintptr
	plain []span      // numbers and booleans, without padding and without ignored fields
	refs  []reference // everything else
}

type span struct{ offset, size uintptr }

// reference is a string, pointer, slice, map, interface or function inside a value.
type reference struct {
	offset    uintptr
	typ       reflect.Type
	treatment treatment
}

// mirror copies and hashes values of any type.
type mirror struct {
	exceptions treatments
	layouts    map[reflect.Type]*layout
	copies     map[any]reflect.Value // by pointer, since members and their simulation point at each other
	buffer     []byte
}

func newMirror(exceptions ...treatments) *mirror {
	m := &mirror{exceptions: treatments{}, layouts: map[reflect.Type]*layout{}, copies: map[any]reflect.Value{}}
	for _, more := range exceptions {
		maps.Copy(m.exceptions, more)
	}
	return m
}

func (m *mirror) layoutOf(t reflect.Type) *layout {
	l := m.layouts[t]
	if l == nil {
		l = &layout{size: t.Size()}
		l.add(t, 0, hashed, m.exceptions)
		m.layouts[t] = l
	}
	return l
}

func (l *layout) add(t reflect.Type, offset uintptr, how treatment, exceptions treatments) {
	switch t.Kind() {
	case reflect.Struct:
		for f := range t.Fields() {
			l.add(f.Type, offset+f.Offset, max(how, exceptions[t.String()+"."+f.Name]), exceptions)
		}
	case reflect.Array:
		for i := range uintptr(t.Len()) {
			l.add(t.Elem(), offset+i*t.Elem().Size(), how, exceptions)
		}
	case reflect.String, reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface, reflect.Func:
		l.refs = append(l.refs, reference{offset, t, how})
	case reflect.Chan, reflect.UnsafePointer:
		panic(fmt.Sprintf("BUG: a state that contains a %v cannot be copied", t))
	default:
		if how >= ignored {
			return
		}
		if n := len(l.plain) - 1; n >= 0 && l.plain[n].offset+l.plain[n].size == offset {
			l.plain[n].size += t.Size()
			return
		}
		l.plain = append(l.plain, span{offset, t.Size()})
	}
}

// in returns the reference inside the value at p, settable even if its field is not exported.
func (r *reference) in(p unsafe.Pointer) reflect.Value {
	return reflect.NewAt(r.typ, unsafe.Add(p, r.offset)).Elem()
}

// isNil looks at the first word, which is a pointer in every kind of reference.
func (r *reference) isNil(p unsafe.Pointer) bool {
	return *(*unsafe.Pointer)(unsafe.Add(p, r.offset)) == nil
}

// shallowCopy returns a pointer to a copy of v.
func shallowCopy(v reflect.Value) reflect.Value {
	p := reflect.New(v.Type())
	p.Elem().Set(v)
	return p
}

// clone returns a copy of *v that shares nothing with it but strings and functions.
func clone[T any](m *mirror, v *T) *T {
	defer clear(m.copies)
	m.unshare(reflect.TypeOf(v), unsafe.Pointer(&v))
	return v
}

// unshare replaces everything that the value at p refers to by a copy.
func (m *mirror) unshare(t reflect.Type, p unsafe.Pointer) {
	refs := m.layoutOf(t).refs
	for i := range refs {
		r := &refs[i]
		if r.isNil(p) {
			continue
		}
		v := r.in(p)
		if r.treatment == scratch {
			v.SetZero()
			continue
		}
		switch r.typ.Kind() {
		case reflect.Pointer:
			v.Set(m.pointer(v))
		case reflect.Slice:
			v.Set(m.slice(v))
		case reflect.Interface:
			v.Set(m.value(v.Elem()))
		case reflect.Map:
			v.Set(m.mapping(v))
		}
	}
}

func (m *mirror) value(v reflect.Value) reflect.Value {
	p := shallowCopy(v)
	m.unshare(v.Type(), p.UnsafePointer())
	return p.Elem()
}

func (m *mirror) pointer(v reflect.Value) reflect.Value {
	if p, known := m.copies[v.Interface()]; known {
		return p
	}
	p := shallowCopy(v.Elem())
	m.copies[v.Interface()] = p
	m.unshare(v.Type().Elem(), p.UnsafePointer())
	return p
}

func (m *mirror) slice(v reflect.Value) reflect.Value {
	s := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
	reflect.Copy(s, v)
	if t := v.Type().Elem(); len(m.layoutOf(t).refs) > 0 {
		for i := range uintptr(s.Len()) {
			m.unshare(t, unsafe.Add(s.UnsafePointer(), i*t.Size()))
		}
	}
	return s
}

func (m *mirror) mapping(v reflect.Value) reflect.Value {
	fresh := reflect.MakeMapWithSize(v.Type(), v.Len())
	for key, value := range pairsOf(v) {
		m.unshare(value.Type(), value.Addr().UnsafePointer())
		fresh.SetMapIndex(key, value)
	}
	return fresh
}

// pairsOf yields addressable copies of a map's keys and values, each valid until the next.
func pairsOf(v reflect.Value) iter.Seq2[reflect.Value, reflect.Value] {
	return func(yield func(key, value reflect.Value) bool) {
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		for pairs := v.MapRange(); pairs.Next(); {
			key.SetIterKey(pairs)
			value.SetIterValue(pairs)
			if !yield(key, value) {
				return
			}
		}
	}
}
