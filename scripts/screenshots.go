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
	height  = flag.Int64("height", 900, "height of the window")
	theme   = flag.String("theme", "light", "light or dark")
	pages   = flag.String("pages", allPages, "list of NAME=PATH; "+firstJob+" after the path of a list opens the page of its first job")
)

const (
	firstJob = "#first"
	allPages = "overview=?minutes=15 dead-letters=/dead-letters sets=/sets " +
		`run=/queue?name=orders.checkout&q=waits-for:delivery&q=size=large&q="parcels":3` + firstJob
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
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(*width, *height), chromedp.Navigate(*address+"/console"), chromedp.SendKeys("#username", "admin"),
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
		if strings.HasSuffix(path, firstJob) {
			if err := openFirstJob(ctx); err != nil {
				return fmt.Errorf("open the first job of %s: %w", path, err)
			}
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

func openFirstJob(ctx context.Context) error {
	link, err := chromedp.Run(ctx, chromedp.Evaluate[string]("$('tbody th a').href"))
	if err != nil {
		return err
	}
	return chromedp.Do(ctx, chromedp.Navigate(strings.Replace(link, "/queue?", "/queue/message?", 1)))
}
