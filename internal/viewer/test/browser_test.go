package test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// needs skips a test without a program, or fails it where nothing may be skipped.
func needs(t *testing.T, program string) string {
	t.Helper()
	found, err := exec.LookPath(program)
	switch {
	case err == nil:
		return found
	case os.Getenv("CI") == "true":
		t.Fatalf("there is no %s: run internal/viewer/test/install", program)
	default:
		t.Skipf("there is no %s: internal/viewer/test/install installs it on Debian", program)
	}
	return ""
}

// A tab is a page in a browser. Whatever goes wrong in it fails the test.
type tab struct {
	*testing.T
	browser context.Context
}

// pageTimeout bounds every wait for a page. It is not a performance target.
const pageTimeout = 3 * time.Minute

// open opens an address in a window of a size, in light or dark colours, and waits until the
// page says that all is there.
func open(t *testing.T, address string, width, height int64, colours string) *tab {
	t.Helper()
	// The browser leaves folders behind, with sockets whose paths must be shorter than a test's
	// own folder.
	litter, err := os.MkdirTemp("", "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(litter) })
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(needs(t, "chromium")), chromedp.NoSandbox, chromedp.Env("TMPDIR="+litter))
	c, stop := context.WithTimeout(t.Context(), pageTimeout)
	t.Cleanup(stop)
	c, stop = chromedp.NewExecAllocator(c, options...)
	t.Cleanup(stop)
	c, stop = chromedp.NewContext(c)
	t.Cleanup(stop)
	opened := &tab{t, c}
	opened.must(chromedp.Listen(c, func(event any) {
		if thrown, is := event.(*runtime.EventExceptionThrown); is {
			t.Errorf("the page throws: %s %s", thrown.ExceptionDetails.Text, thrown.ExceptionDetails.Exception.Description)
		}
	}))
	_, err = chromedp.Call(c, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: colours}},
	})
	opened.must(err)
	opened.do(
		chromedp.EmulateViewport(width, height),
		chromedp.Navigate(address),
		chromedp.WaitReady(`html[data-ready="true"]`),
	)
	return opened
}

func (t *tab) must(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// do does something in the page.
func (t *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	t.must(chromedp.Do(t.browser, actions...))
}

// ask evaluates an expression in a page.
func ask[T any](t *tab, format string, arguments ...any) T {
	t.Helper()
	answer, err := chromedp.Run(t.browser, chromedp.Evaluate[T](fmt.Sprintf(format, arguments...), chromedp.EvalAwaitPromise))
	t.must(err)
	return answer
}

// eventually waits until an expression is true, and returns false if it never is.
func (t *tab) eventually(expression string) bool {
	t.Helper()
	return ask[bool](t, `new Promise((resolve) => {
		const look = (left) => %s ? resolve(true) : left > 0 ? setTimeout(look, 50, left - 1) : resolve(false);
		look(200);
	})`, expression)
}

// waitFor waits until an element is visible, even if each frame draws it anew.
func (t *tab) waitFor(selector string) {
	t.Helper()
	for !t.eventually(fmt.Sprintf(`document.querySelector(%q)?.checkVisibility()`, selector)) { // until pageTimeout
		t.Logf("got no visible %s yet, want one", selector)
	}
}

// click clicks on an element.
func (t *tab) click(selector string) {
	t.Helper()
	release := t.press(selector)
	release()
}

// press holds the mouse's button down on an element, once the page has drawn its next frame. It aims at a point, as a
// hand does. chromedp.Click keeps a node over several calls, and fails if the page draws it anew in between.
func (t *tab) press(selector string) (release func()) {
	t.Helper()
	t.waitFor(selector)
	at := ask[[2]float64](t, `new Promise(requestAnimationFrame).then(() => {
		const element = document.querySelector(%q);
		element.scrollIntoViewIfNeeded();
		const { x, y, width, height } = element.getBoundingClientRect();
		return [x + width / 2, y + height / 2];
	})`, selector)
	once := []chromedp.MouseOption{chromedp.ButtonLeft, chromedp.ClickCount(1)}
	t.do(chromedp.MouseEvent(chromedp.MousePressed, at[0], at[1], once...))
	return func() { t.do(chromedp.MouseEvent(chromedp.MouseReleased, at[0], at[1], once...)) }
}

// picture keeps what the window looks like in the folder that PICTURES names.
func (t *tab) picture(name string) {
	t.Helper()
	folder := os.Getenv("PICTURES")
	if folder == "" {
		return
	}
	quality := int64(75)
	taken, err := chromedp.Call(t.browser, page.CaptureScreenshot, page.CaptureScreenshotParams{Format: page.CaptureScreenshotFormatWebp, Quality: &quality})
	t.must(err)
	t.must(os.WriteFile(filepath.Join(folder, name+".webp"), taken.Data, 0o600))
}
