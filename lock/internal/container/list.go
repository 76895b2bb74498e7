package container

// List is a doubly linked list of records that contain their own Links.
type List[I ~uint32] struct{ First, Last I }

// Links are a record's neighbours in one List.
type Links[I ~uint32] struct{ Prev, Next I }

// Push appends a record. links finds the Links of a record.
func (l *List[I]) Push(id I, links func(I) *Links[I]) {
	*links(id) = Links[I]{Prev: l.Last}
	if l.Last == 0 {
		l.First = id
	} else {
		links(l.Last).Next = id
	}
	l.Last = id
}

// Remove takes a record out.
func (l *List[I]) Remove(id I, links func(I) *Links[I]) {
	own := links(id)
	if own.Prev == 0 {
		l.First = own.Next
	} else {
		links(own.Prev).Next = own.Next
	}
	if own.Next == 0 {
		l.Last = own.Prev
	} else {
		links(own.Next).Prev = own.Prev
	}
}

// Lists has a List for each key. It stores no empty ones.
type Lists[K comparable, I ~uint32] map[K]List[I]

// Push appends a record to the list of key.
func (m Lists[K, I]) Push(key K, id I, links func(I) *Links[I]) {
	list := m[key]
	list.Push(id, links)
	m[key] = list
}

// Remove takes a record out of the list of key.
func (m Lists[K, I]) Remove(key K, id I, links func(I) *Links[I]) {
	list := m[key]
	list.Remove(id, links)
	if list.First == 0 {
		delete(m, key)
	} else {
		m[key] = list
	}
}
