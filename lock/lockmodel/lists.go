package lockmodel

import "slices"

// first returns the first element that matches, or nil.
func first[T any](list []*T, match func(*T) bool) *T {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i]
	}
	return nil
}

// filter returns a new list, so the caller may change the old one while it ranges over it.
func filter[T any](list []T, match func(T) bool) (matches []T) {
	for _, e := range list {
		if match(e) {
			matches = append(matches, e)
		}
	}
	return matches
}

// common returns those of keys that are also among others.
func common(keys, others []string) []string {
	return filter(keys, func(key string) bool { return slices.Contains(others, key) })
}

func without[T comparable](list []T, e T) []T {
	return slices.DeleteFunc(list, func(other T) bool { return other == e })
}

// removeAt removes e from the list of each key, and drops the lists that become empty.
func removeAt[T comparable](lists map[string][]T, keys []string, e T) {
	for _, key := range keys {
		lists[key] = without(lists[key], e)
		if len(lists[key]) == 0 {
			delete(lists, key)
		}
	}
}

func copies[T any](list []*T) (values []T) {
	for _, e := range list {
		values = append(values, *e)
	}
	return values
}
