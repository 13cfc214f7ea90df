namespace RaftActors.Internal.Values.Graphs;

/// <summary>What is computed only once for an instance while one value is written or read.</summary>
internal sealed class InstanceMemo
{
    private readonly Dictionary<object, object> _results = new(ReferenceEqualityComparer.Instance);

    public TResult Of<T, TResult>(T instance, Func<T, TResult> compute)
        where T : class
        where TResult : class =>
        (TResult)(_results.TryGetValue(instance, out object? known) ? known : _results[instance] = compute(instance));

    public void Clear() => _results.Clear();
}
