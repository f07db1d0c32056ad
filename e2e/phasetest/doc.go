// Package phasetest builds the models, plans and fake hosts that the tests of the runbooks and of the packages below
// phases share. It imports most of them, so use it from an external test package.
package phasetest
