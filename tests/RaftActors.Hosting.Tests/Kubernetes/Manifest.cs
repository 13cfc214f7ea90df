using System.Globalization;
using YamlDotNet.RepresentationModel;

namespace RaftActors.Hosting.Tests.Kubernetes;

/// <summary>What stands in a Kubernetes manifest with one StatefulSet of one container.</summary>
internal sealed class Manifest
{
    private readonly YamlNode[] _objects;
    private readonly YamlNode _set;
    private readonly YamlNode _container;

    public Manifest(string path)
    {
        using StreamReader file = new(path);
        YamlStream documents = [];
        documents.Load(file);
        _objects = [.. documents.Documents.Select(d => d.RootNode)];
        _set = _objects.Single(o => Text(o, "kind") == "StatefulSet");
        _container = ((YamlSequenceNode)At(_set, "spec", "template", "spec", "containers")).Children.Single();
    }

    /// <summary>The names by which the pods know each other.</summary>
    public IEnumerable<string> Pods
    {
        get
        {
            string service = Text(_set, "spec", "serviceName");
            YamlNode names = _objects.Single(o => Text(o, "kind") == "Service" && Text(o, "metadata", "name") == service);
            Assert.Equal(("None", "true"), (Text(names, "spec", "clusterIP"), Text(names, "spec", "publishNotReadyAddresses")));
            int first = Number(Text(_set, "spec", "ordinals", "start")), count = Number(Text(_set, "spec", "replicas"));
            return Enumerable.Range(first, count).Select(n => $"{Text(_set, "metadata", "name")}-{n}.{service}");
        }
    }

    /// <summary>The container's variables that are the same in every pod, with names as .NET's configuration has them.</summary>
    public Dictionary<string, string> Settings => ((YamlSequenceNode)At(_container, "env")).Children
        .Where(e => ((YamlMappingNode)e).Children.ContainsKey("value"))
        .ToDictionary(e => Text(e, "name").Replace("__", ":", StringComparison.Ordinal), e => Text(e, "value"));

    /// <summary>The path that a probe asks for, without its first slash.</summary>
    public string PathOf(string probe) => Text(_container, probe, "httpGet", "path")[1..];

    /// <summary>A value of the one object of this kind.</summary>
    public YamlNode Of(string kind, params string[] path) => At(_objects.Single(o => Text(o, "kind") == kind), path);

    public YamlNode OfContainer(params string[] path) => At(_container, path);

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static string Text(YamlNode node, params string[] path) => ((YamlScalarNode)At(node, path)).Value!;

    private static YamlNode At(YamlNode node, params string[] path) => path.Aggregate(node, (at, key) => at[key]);
}
