namespace RaftActors.Features;

/// <summary>A local timeout of a feature. The host keeps the time; this is not a replicated timer.</summary>
internal sealed class FeatureTimer(EffectQueue effects, Action onElapsed)
{
    private long _generation;

    public bool IsRunning { get; private set; }

    /// <summary>Starts or restarts it.</summary>
    public void Start(TimeSpan delay)
    {
        IsRunning = true;
        effects.Emit(new FeatureEffect.StartTimer(new TimerElapsed(this, ++_generation), delay));
    }

    public void Cancel()
    {
        if (IsRunning)
        {
            IsRunning = false;
            effects.Emit(new FeatureEffect.CancelTimer(this));
        }
    }

    public void OnElapsed(long generation)
    {
        if (IsRunning && generation == _generation)
        {
            IsRunning = false;
            onElapsed();
        }
    }
}

/// <summary>Ignored if the timer has been restarted or cancelled since.</summary>
internal sealed record TimerElapsed(FeatureTimer Timer, long Generation) : IFeatureInput;
