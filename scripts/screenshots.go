//go:build ignore

// Screenshots takes the pictures of the console for the documents. It needs Chromium. Let the demo run for 15 minutes first, so that
// the charts have data:
//
//	export FASTQUEUE_ADMIN_PASSWORD=screenshots
//	go run ./cmd/fastqueue dev --demo &
//	go run scripts/screenshots.go
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/chromedp/chromedp"
)

var (
	address = flag.String("url", "http://127.0.0.1:9080", "address of a node")
	dir     = flag.String("dir", "docs/images", "directory for the pictures")
	width   = flag.Int64("width", 1440, "width of the window")
	theme   = flag.String("theme", "light", "light or dark")
	pages   = flag.String("pages", "overview= dead-letters=/dead-letters sets=/sets", "list of NAME=PATH")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	ctx, kill := chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.WSURLReadTimeout(time.Minute), chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-gpu", true))...)
	defer kill()
	ctx, closeBrowser := chromedp.NewContext(ctx)
	defer closeBrowser()
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(*width, 900), chromedp.Navigate(*address+"/console"), chromedp.SendKeys("#username", "admin"),
		chromedp.SendKeys("#password", os.Getenv("FASTQUEUE_ADMIN_PASSWORD")+"\r"), chromedp.WaitVisible("#content")); err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	if _, err := chromedp.Run(ctx, chromedp.Evaluate[bool](fmt.Sprintf("!remember('theme', %q)", *theme))); err != nil {
		return err
	}
	for page := range strings.FieldsSeq(*pages) {
		name, path, _ := strings.Cut(page, "=")
		if err := chromedp.Do(ctx, chromedp.Navigate(*address+"/console"+path)); err != nil {
			return err
		}
		picture, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(*dir, name+".png"), picture, 0o644); err != nil {
			return err
		}
	}
	return nil
}
