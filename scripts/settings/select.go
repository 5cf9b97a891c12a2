package main

import "slices"

// settings has the methods with which templates select and order settings. They return copies.
type settings []*setting

func (all settings) where(keep func(*setting) bool) settings {
	return slices.DeleteFunc(slices.Clone(all), func(s *setting) bool { return !keep(s) })
}

// Named returns one setting, or nil.
func (all settings) Named(name string) *setting {
	if i := slices.IndexFunc(all, func(s *setting) bool { return s.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

// For returns the settings that the request "create" or "update" takes.
func (all settings) For(request string) settings {
	return all.where(func(s *setting) bool { return s.Only == "" || s.Only == request })
}

// OnlyFor returns the settings that no other request takes, or with "" those that both take.
func (all settings) OnlyFor(request string) settings {
	return all.where(func(s *setting) bool { return s.Only == request })
}

func (all settings) Without(names ...string) settings {
	return all.where(func(s *setting) bool { return !slices.Contains(names, s.Name) })
}

// MoveAfter gives a setting the position that it has in a released type.
func (all settings) MoveAfter(name, previous string) settings {
	rest := all.Without(name)
	return slices.Insert(rest, slices.Index(rest, all.Named(previous))+1, all.Named(name))
}

// OfLibraries returns the settings of the libraries for Python, TypeScript and Java.
func (all settings) OfLibraries() settings {
	return all.Without("remove_tags").MoveAfter("fresh_attempts", "dead_letter_queue")
}
