// Package jsoncheck finds what encoding/json would silently change in the values of jobs and steps.
package jsoncheck
