// Command release builds the release artifacts from the commit that is checked
// out:
//
//	go run ./tools/release                  # everything, into dist/
//	go run ./tools/release --images         # the container images alone
//	go run ./tools/release --chart          # the Helm chart and the plain manifests alone
//	docker load --input dist/driftless-*-linux-amd64-image.tar
//	cd dist && sha256sum --check SHA256SUMS
//
// It needs only Go and git. The build is reproducible: with the same version of Go, no output depends on the machine,
// the clock, the path or the user.
//
// # How to make a release
//
//  1. Write the version number, such as 1.2.3, into internal/version/VERSION, and add its section to CHANGELOG.md.
//     Update the other files that name the version with "go test ./tools/release -run Version -update" and
//     "deploy/check/run --update". Commit.
//  2. If a format has changed, create the release's folder in internal/harness/checks/released/testdata, and run the script
//     make beside it for that commit, which writes the samples. Name the commit in storage/FORMATS.md.
//  3. Run .ci/run --all, and fix what fails.
//  4. In adapters/go.mod, require the last commit by its pseudo-version, which needs no tag. Write it as
//     v0.0.0-TIME-HASH: the commit's time in UTC, such as 20261228092719, and twelve digits of its hash. Commit that.
//  5. Tag the commit as v1.2.3, and again as adapters/v1.2.3 for that module, and push the tags. The workflow
//     .github/workflows/release.yml then runs this command, and attaches the files to the release.
//  6. Write the next number with -dev into VERSION, and update the other files as in step 1. Until then, every build of
//     main reports the released version.
//  7. Make the release the previous release in tools/compat/released.txt, protocol.PreviousRelease,
//     CHANGELOG.md and docs/operate/upgrade.md. Raise both protocol versions in server/internal/peers, and list
//     them in storage/FORMATS.md. Empty tools/compat/breaks.txt, delete the code that served only the release
//     before, and run "go run ./tools/compat".
//  8. Move the upgrade steps that still apply from CHANGELOG.md to docs/operate/upgrade.md, and delete the release's
//     section, which stays in git.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

// A platform is an operating system and an architecture, named as in GOOS and GOARCH.
type platform struct{ system, processor string }

func (p platform) String() string { return p.system + "-" + p.processor }

var platforms = []platform{
	{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "amd64"}, {"darwin", "arm64"}, {"windows", "amd64"},
}

// options select the artifacts to build; the default is all.
type options struct {
	out           string
	images, chart bool
	platform      string // the only platform to build for; if empty, all platforms
}

func main() {
	var o options
	flag.StringVar(&o.out, "out", "dist", "the `directory` for what is built")
	flag.BoolVar(&o.images, "images", false, "build the container images alone; with --chart, both")
	flag.BoolVar(&o.chart, "chart", false, "package the Helm chart and the plain manifests alone")
	flag.StringVar(&o.platform, "platform", "", "build for this `platform` alone, such as linux-amd64")
	flag.Parse()
	if err := o.check(flag.Args()); err != nil {
		fmt.Fprintf(os.Stderr, "release: %v\n", err)
		os.Exit(2)
	}
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := o.build(interrupted, ".")
	switch {
	case err == nil:
	case interrupted.Err() != nil:
		fmt.Fprintf(os.Stderr, "release: interrupted: nothing was written to %s\n", o.out)
		os.Exit(130)
	default:
		fmt.Fprintf(os.Stderr, "release: %v\n", err)
		os.Exit(1)
	}
}

// check returns an error if the command line is invalid or selects nothing to build.
func (o *options) check(arguments []string) error {
	if len(arguments) > 0 {
		return fmt.Errorf("unknown argument %q: --help lists the flags", arguments[0])
	}
	if o.out == "" {
		return errors.New("--out is empty: name a directory")
	}
	if o.platform != "" && len(o.platforms()) == 0 {
		if o.images && slices.ContainsFunc(platforms, func(p platform) bool { return p.String() == o.platform }) {
			return fmt.Errorf("there are no images for %s: containers run Linux", o.platform)
		}
		return fmt.Errorf("unknown platform %q: choose one of %v", o.platform, platforms)
	}
	return nil
}

// platforms returns the platforms that the options select. With --images, only Linux qualifies.
func (o *options) platforms() []platform {
	var chosen []platform
	for _, p := range platforms {
		if (o.platform == "" || o.platform == p.String()) && (!o.images || p.system == "linux") {
			chosen = append(chosen, p)
		}
	}
	return chosen
}

// build builds the artifacts from the current commit of the repository at from. It moves the files into the output
// directory only when all of them are complete.
func (o *options) build(ctx context.Context, from string) error {
	source, err := os.MkdirTemp("", "driftless-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(source) //nolint:errcheck // A leftover temporary directory does no harm.
	r, err := checkOut(ctx, from, source)
	if err != nil {
		return err
	}
	to, err := newOutput(o.out)
	if err != nil {
		return err
	}
	defer to.discard()
	all := !o.images && !o.chart
	if all || o.chart {
		if err := r.addChart(to); err != nil {
			return err
		}
	}
	if all || o.images {
		for _, p := range o.platforms() {
			if err := r.add(ctx, to, p, all); err != nil {
				return fmt.Errorf("%v: %w", p, err)
			}
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return to.publish()
}

// add builds the binary for one platform. It writes a .tar.gz file if archive is true, and a container image if the
// platform is Linux.
func (r *release) add(ctx context.Context, to *output, p platform, archive bool) error {
	contents, err := r.contents(ctx, p)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("driftless-%s-%v", r.version, p)
	if archive {
		packed, err := pack(contents.under(name+"/"), r.date)
		if err != nil {
			return err
		}
		if err := to.write(name+".tar.gz", compress(packed)); err != nil {
			return err
		}
	}
	if p.system != "linux" {
		return nil
	}
	image, err := r.image(p, contents)
	if err != nil {
		return err
	}
	return to.write(name+"-image.tar", image)
}
