using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Deployments;

/// <summary>
/// Collects the events of one command. During a deployment they have two forms: what the finalized build would emit, which that build can
/// read after a rollback, and the <see cref="CommandEvents.Early"/> ones of this build.
/// </summary>
/// <remarks>
/// Only an entry that a leader of an unfinalized build has written gets that build's new types and members. So a replay adds none to the
/// commands from before the deployment, and all members of this build have the same events.
/// </remarks>
internal sealed class FinalizedEvents(ObjectCodec codec)
{
    private readonly List<byte[]> _finalized = [];
    private readonly List<byte[]> _early = [];
    private bool _differ;

    /// <summary>Null if there are none. The index is left to the caller.</summary>
    public CommandEvents? Result =>
        _early.Count == 0 ? null : new(0, EmittedEvents.Join(_finalized), _differ ? EmittedEvents.Join(_early) : null);

    /// <summary>Stored events as the build of this form has emitted them. What this build cannot read stays as it is.</summary>
    public static CommandEvents? Under(FinalizedForm form, byte[] joined, ObjectCodec codec)
    {
        FinalizedEvents events = new(codec);
        foreach (byte[] stored in EmittedEvents.Split(joined))
        {
            try
            {
                events.Add(stored, form, isEarly: false);
            }
            catch (Exception e) when (e is NewerVersionNeededException or InvalidDataException)
            {
                events.Add(stored, form: null, isEarly: false);
            }
        }

        return events.Result;
    }

    public void Clear()
    {
        _finalized.Clear();
        _early.Clear();
        _differ = false;
    }

    /// <param name="emitted">As this build encodes it.</param>
    /// <param name="form">Null outside a deployment.</param>
    /// <param name="isEarly">The leader that wrote the entry ran a build that was not finalized.</param>
    public void Add(byte[] emitted, FinalizedForm? form, bool isEarly)
    {
        if (form is null || emitted is not [ValueFormat.Kind, ..])
        {
            _finalized.Add(emitted);
            _early.Add(emitted);
            return;
        }

        // From the bytes, so that a lazy sequence in the event runs once on every member.
        object value = codec.Decode(emitted, Shape.Any, ValueUse.Request)!;
        Translation translation = new(form, ValueUse.Request);
        byte[] translated = translation.Write(value, Shape.Any, codec.System);
        if (translation.Lack is null)
        {
            bool hasMore = isEarly && translation.HasOmitted;
            _finalized.Add(translated);
            _early.Add(hasMore ? emitted : translated);
            _differ |= hasMore;
        }
        else if (isEarly || !ApplicationTypes.Flatten(value.GetType()).Any(form.IsNew))
        {
            // An event that readers already rely on must not vanish because it now holds a new value.
            _early.Add(emitted);
            _differ = true;
        }
    }
}
