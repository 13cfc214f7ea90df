namespace RaftActors.Features;

/// <summary>Collects the effects of the current step.</summary>
internal class EffectQueue
{
    private readonly Queue<FeatureEffect> _effects = new();

    public void Emit(FeatureEffect effect) => _effects.Enqueue(effect);

    public FeatureEffect? TakeEffect() => _effects.TryDequeue(out FeatureEffect? effect) ? effect : null;

    public void Post(IFeatureInput input) => Emit(new FeatureEffect.Post(input));

    public void Answer(FeatureRequest request, FeatureAnswer answer) => Emit(new FeatureEffect.Answer(request, answer));

    public void Answer(FeatureRequest request, RequestOutcome outcome, string reason) => Answer(request, new(outcome, reason));

    /// <summary>Begins a line of the log. Event IDs are shared with the runtime.</summary>
    public LogLine Event(int id) => new(this, id);
}
