package servers

import (
	"fmt"
	"image/color"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
)

// Plot draws how many times as much ours does as the others, load by load.
func Plot(results []Result, file string) error {
	p := plot.New()
	p.Title.Text = "Driftless: times as many requests a second"
	p.Y.Min = 0
	p.Add(plotter.NewGrid())
	colors := []color.Color{color.RGBA{0x1f, 0x77, 0xb4, 0xff}, color.RGBA{0xff, 0x7f, 0x0e, 0xff}, color.RGBA{0x2c, 0xa0, 0x2c, 0xff}}
	width := vg.Points(6)
	for i, peer := range []string{etcd().name, hashicorp().name, dragonboatSystem().name} {
		var ratios plotter.Values
		var names []string
		for r := range results {
			if results[r].System == peer {
				l := &results[r].load
				ratios, names = append(ratios, results[r].Ratio), append(names, fmt.Sprintf("%s\n%d B\n%d", l.Work, l.Bytes, l.Callers))
			}
		}
		if len(ratios) == 0 {
			continue
		}
		bars, err := plotter.NewBarChart(ratios, width)
		if err != nil {
			return err
		}
		bars.Color, bars.LineStyle.Width, bars.Offset = colors[i], 0, width*vg.Length(i-1)
		p.Add(bars)
		p.Legend.Add("as "+peer, bars)
		p.NominalX(names...)
	}
	even := plotter.NewFunction(func(float64) float64 { return 1 })
	even.Dashes = []vg.Length{vg.Points(4), vg.Points(3)}
	p.Add(even)
	p.Legend.Top = true
	return p.Save(30*vg.Centimeter, 12*vg.Centimeter, file)
}
