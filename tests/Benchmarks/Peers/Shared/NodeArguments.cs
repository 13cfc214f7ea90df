using System.Globalization;

namespace Peers;

/// <summary><c>--id 0|1|2 --data DIR --ports P0,P1,P2</c>, and the options of a node. Unknown arguments are ignored.</summary>
internal sealed class NodeArguments(string[] words)
{
    public int Id => Parse(Required("--id"));

    public string Data => Required("--data");

    public int[] Ports => [.. Required("--ports").Split(',').Select(Parse)];

    public int Port => Ports[Id];

    public bool Has(string name) => words.Contains(name);

    public string? Value(string name) => words.SkipWhile(word => word != name).Skip(1).FirstOrDefault();

    public int Number(string name, int otherwise) => Value(name) is { } text ? Parse(text) : otherwise;

    /// <summary>One of the choices; the first when none is given.</summary>
    public string Choice(string name, params string[] choices) =>
        Array.Find(choices, choice => choice == (Value(name) ?? choices[0]))
        ?? throw new ArgumentException($"{name} {string.Join('|', choices)}");

    private static int Parse(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private string Required(string name) => Value(name) ?? throw new ArgumentException("usage: --id 0|1|2 --data DIR --ports P0,P1,P2");
}
