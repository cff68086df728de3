// Package config reads the YAML files of the address agent: MobilityPools, CloudProviderProfiles,
// one ProviderActionPolicy and one ClaimsStore. make generate writes docs/addresses/reference/fields.md
// from the first paragraph of each field's comment.
//
// A configuration is used completely or not at all. Every problem is reported with its
// file, line, value and remedy.
package config
