// Package failures tells the flight recorder of the requests that fail, and lists a problem if they keep failing.
//
// Each way on which answers leave counts the failed ones, whatever their reason. So `driftless explain` also knows of
// the failures whose cause no code has foreseen. Checks of health and the requests of operators are not counted.
package failures
