package main

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// panel is one load in the chart. Each panel has its own scale, which begins at zero.
type panel struct {
	shape       string
	title, unit string
	bars        []bar
}

type bar struct {
	name, label string
	value       float64
	class       string // in chartStyle
}

// chartPanels returns the measured loads of the chart, from left to right and from top to bottom.
func chartPanels(r *results) []panel {
	panels := []panel{
		{shape: jobs512, title: "Jobs, 512 at a time", unit: "jobs per second"},
		{shape: sends1600, title: "Sends, 1,600 callers in 16 clients", unit: "messages per second"},
		{shape: jobsLarge, title: "Jobs of 16 KiB, 512 at a time", unit: "jobs per second"},
		{shape: sends256, title: "Sends, 256 clients", unit: "messages per second"},
		{shape: jobsOne, title: "Jobs, one at a time", unit: "jobs per second"},
		{shape: jobsPaced, title: "From send to start, at 1,000 jobs a second", unit: "median latency, shorter is better"},
	}
	for i := range panels {
		p := &panels[i]
		for _, c := range r.contenders {
			if f, measured := r.figure(p.shape, c.name); measured {
				p.bars = append(p.bars, newBar(p.shape, c, f))
			}
			if f, measured := r.figure(requests256, c.name); measured && p.shape == sends256 {
				c.title += " by HTTP"
				p.bars = append(p.bars, newBar(p.shape, c, f))
			}
		}
	}
	return slices.DeleteFunc(panels, func(p panel) bool { return len(p.bars) == 0 })
}

func newBar(shape string, c contender, f figure) bar {
	b := bar{name: c.title, label: thousands(f.Rate), value: f.Rate, class: "other"}
	if shape == jobsPaced {
		b.label, b.value = milliseconds(f.P50), f.P50.Seconds()
	}
	switch {
	case c.ours:
		b.class = "ours"
	case c.name == natsDefault:
		b.class = "unsynced"
	}
	return b
}

// describe returns the figures of the first two panels and of the latency, for readers who cannot see the chart.
func describe(panels []panel) string {
	text := "Bar chart."
	for i, p := range panels {
		if i >= 2 && p.shape != jobsPaced {
			continue
		}
		var bars []string
		for _, b := range p.bars {
			bars = append(bars, b.name+" "+b.label)
		}
		text += fmt.Sprintf(" %s (%s): %s.", p.title, p.unit, strings.Join(bars, "; "))
	}
	return text
}

// Sizes in the chart, in pixels.
const (
	chartWidth  = 800
	chartMargin = 20
	panelWidth  = (chartWidth - 2*chartMargin) / 2
	panelHead   = 44 // title and unit
	panelGap    = 18
	nameWidth   = 128
	longestBar  = 180
	barHeight   = 15
	barDistance = 21
)

// chartStyle includes a background, because the theme of a page can differ from that of the browser.
const chartStyle = `<style>
text { font: 13px -apple-system, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
.title { font-size: 14px; font-weight: 600 }
.note { font-size: 12px; fill: #59636e }
.page { fill: #ffffff; stroke: #d1d9e0 }
.ours { fill: #0969da }
.other { fill: #818b98 }
.unsynced { fill: none; stroke: #818b98 }
@media (prefers-color-scheme: dark) {
text { fill: #f0f6fc }
.note { fill: #9198a1 }
.page { fill: #0d1117; stroke: #3d444d }
.ours { fill: #4493f8 }
}
</style>
`

// chart draws the panels in two columns, as SVG.
func chart(panels []panel) string {
	var b strings.Builder
	y := chartMargin
	for row := range slices.Chunk(panels, 2) {
		bars := 0
		for i, p := range row {
			p.draw(&b, chartMargin+i*panelWidth, y)
			bars = max(bars, len(p.bars))
		}
		y += panelHead + bars*barDistance + panelGap
	}
	drawText(&b, chartMargin, y+8, "note", "Three nodes each, and bodies of 256 bytes unless stated. Each load has its own scale.")
	drawText(&b, chartMargin, y+26, "note", "Filled bars: a message is on disk before it is confirmed. Hollow bars: no sync, so a power failure can lose confirmed messages.")
	height := y + 26 + chartMargin
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" role="img">
<title>%s</title>
%s<rect class="page" x="0.5" y="0.5" width="%d" height="%d" rx="6"/>
%s</svg>
`, chartWidth, height, html.EscapeString(describe(panels)), chartStyle, chartWidth-1, height-1, b.String())
}

func (p panel) draw(b *strings.Builder, x, y int) {
	drawText(b, x, y+14, "title", p.title)
	drawText(b, x, y+32, "note", p.unit)
	longest := 0.0
	for _, one := range p.bars {
		longest = max(longest, one.value)
	}
	for i, one := range p.bars {
		top := y + panelHead + i*barDistance
		width := 0
		if longest > 0 {
			width = int(one.value/longest*longestBar + 0.5)
		}
		drawText(b, x, top+12, "name", one.name)
		fmt.Fprintf(b, `<rect class="%s" x="%d" y="%d" width="%d" height="%d" rx="2"/>`+"\n", one.class, x+nameWidth, top, width, barHeight)
		drawText(b, x+nameWidth+width+6, top+12, "value", one.label)
	}
}

func drawText(b *strings.Builder, x, y int, class, text string) {
	fmt.Fprintf(b, `<text class="%s" x="%d" y="%d">%s</text>`+"\n", class, x, y, html.EscapeString(text))
}
