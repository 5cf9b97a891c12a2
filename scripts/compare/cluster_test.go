package main

import (
	"slices"
	"testing"
)

func TestOnlySimilarShapesShareNodes(t *testing.T) {
	var sizes []int
	for _, group := range byCluster(shapesOf(expandGroups(list("jobs-1,producers,zones,jobs-memory,jobs-expiring")))) {
		sizes = append(sizes, len(group))
	}
	if want := []int{2, 4, 2, 1, 1}; !slices.Equal(sizes, want) {
		t.Errorf("shapes for each cluster: %v, want %v", sizes, want)
	}
}
