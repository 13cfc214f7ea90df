using System.Globalization;
using System.Text;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>The samples over time as SVG: a panel for each measure, a line for each node, and a vertical line for each fault.</summary>
internal static class SoakPlot
{
    private const int Columns = 2;
    private const double Width = 520;
    private const double Height = 130;
    private const double Margin = 60;

    // By node, from the driver on.
    private static readonly string[] Colours = ["#555555", "#1b6ca8", "#e09a8f", "#8fc7a5"];

    public static string Draw(IReadOnlyList<Sample> samples, IEnumerable<(TimeSpan Time, Fault Fault)> faults)
    {
        double minutes = Math.Max(1, samples.Count == 0 ? 0 : Math.Round(samples[^1].Time.TotalMinutes, 1));
        double width = Margin + (Columns * (Width + Margin));
        double height = 90 + (Measure.Plotted.Length / Columns * (Height + Margin));
        StringBuilder svg = new();
        Add($"<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 {width} {height}' font-family='sans-serif' font-size='12'>");
        Add($"<rect width='{width}' height='{height}' fill='white'/>");
        for (int node = 0; node < Colours.Length; node++)
        {
            string name = Measure.NameOf(node) + (node == SoakNodes.Steady ? ", no faults" : "");
            Add($"<text x='{Margin + (node * 150)}' y='22' font-weight='bold' fill='{Colours[node]}'>{name}</text>");
        }

        foreach ((int index, Measure measure) in Measure.Plotted.Index())
        {
            (double left, double top) = (Margin + (index % Columns * (Width + Margin)), 110 + (index / Columns * (Height + Margin)));
            Add($"<g transform='translate({left} {top})'>");
            Panel(measure, [.. samples.Where(sample => sample.Measure == measure)], namesFaults: index < Columns);
            Add($"</g>");
        }

        return svg.Append("</svg>\n").ToString();

        void Panel(Measure measure, Sample[] shown, bool namesFaults)
        {
            // A failover takes a thousand times as long as a write.
            bool isLogarithmic = measure == Measure.P99;
            double max = Math.Max(2, shown.Length == 0 ? 0 : shown.Max(sample => sample.Value));
            double step = Math.Pow(10, Math.Floor(Math.Log10(max)));
            max = isLogarithmic ? step * 10 : Math.Ceiling(max / step) * step;
            string title = string.Join(", ", ((string[])[measure.Name, measure.Unit]).Where(part => part != ""));
            Add($"<text y='{(namesFaults ? -62 : -8)}' font-weight='bold'>{title}</text>");
            foreach (double tick in isLogarithmic ? Enumerable.Range(0, (int)Math.Round(Math.Log10(max)) + 1).Select(p => Math.Pow(10, p))
                : [0, max / 4, max / 2, max * 3 / 4, max])
            {
                Add($"<path d='M0 {Y(tick):F1}h{Width}' stroke='#e4e4e4'/>");
                Add($"<text x='-6' y='{Y(tick) + 4:F1}' text-anchor='end'>{tick:0.#}</text>");
            }

            for (int tick = 0; tick <= 6; tick++)
            {
                Add($"<text x='{Width * tick / 6:F1}' y='{Height + 16}' text-anchor='middle'>{minutes * tick / 6:0.#} min</text>");
            }

            foreach ((TimeSpan time, Fault fault) in faults)
            {
                Add($"<path d='M{X(time):F1} 0v{Height}' stroke='#e4e4e4'><title>{fault}</title></path>");
                if (namesFaults)
                {
                    Add($"<text transform='translate({X(time) + 3:F1} -3) rotate(-90)' font-size='9'>{fault}</text>");
                }
            }

            foreach (IGrouping<int, Sample> line in shown.GroupBy(sample => sample.Node).OrderByDescending(line => line.Key))
            {
                string points = string.Join(' ', line.Select(s => FormattableString.Invariant($"{X(s.Time):F1},{Y(s.Value):F1}")));
                Add($"<polyline fill='none' stroke='{Colours[line.Key]}' stroke-width='1.5' points='{points}'/>");
            }

            double Y(double value) => Height * (1 - (isLogarithmic ? Math.Log(Math.Max(1, value), max) : value / max));
        }

        double X(TimeSpan time) => Width * time.TotalMinutes / minutes;

        void Add(FormattableString line) => svg.AppendLine(line.ToString(CultureInfo.InvariantCulture));
    }
}
