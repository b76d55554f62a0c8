// Package manualtest has no code: its tests run the programs in the pages of the manual, outside of the checkout.
package manualtest
