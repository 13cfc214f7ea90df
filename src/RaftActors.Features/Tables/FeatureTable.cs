using RaftActors.Features.Commands;

namespace RaftActors.Features.Tables;

/// <summary>Replicated state that a feature keeps beside a typed state machine. It must never depend on local settings.</summary>
internal abstract class FeatureTable
{
    /// <summary>The envelopes that it decides about.</summary>
    public virtual EnvelopeKind Kind => EnvelopeKind.None;

    /// <summary>Its part of the state hash.</summary>
    public abstract ulong Digest { get; }

    /// <summary>It has a change to publish on which a client's next request may depend.</summary>
    public virtual bool HasUrgentNews => false;

    /// <summary>The store lacks records that the table derives from others when it is opened.</summary>
    public virtual bool HasDeferred => false;

    /// <summary>Null if the command in the envelope is to be applied.</summary>
    /// <param name="envelope">An entry of its <see cref="Kind"/>.</param>
    /// <param name="time">The replicated time, including this entry's stamp.</param>
    public virtual NotApplied? Admit(in CommandEnvelope envelope, long time) => null;

    /// <summary>Posts what the node has to know, if that has changed.</summary>
    public abstract void Publish(EffectQueue effects, FeatureOptions options);

    /// <summary>Captures its content for the snapshot of a state in memory.</summary>
    public abstract void Save(SectionWriter sections);

    /// <summary>Replaces its content.</summary>
    public abstract void Load(SectionReader sections, LogIndex snapshot);

    /// <summary>Replaces its content with that of a state on disk. It may then write there whenever it is changed by an entry.</summary>
    public abstract void Open(IRecordStore records, LogIndex applied);

    /// <summary>Keeps its content, which is in memory, in this empty store from now on. The store's batch is open.</summary>
    public abstract void MoveTo(IRecordStore records);

    /// <summary>Writes what the store still lacks, in the open batch.</summary>
    public abstract void Flush();

    /// <summary>Writes all records that it has deferred, in the open batch.</summary>
    public virtual void WriteDeferred()
    {
    }

    /// <summary>Deletes about so many records that it no longer needs, in the open batch. True if there may be more.</summary>
    public virtual bool DeleteGarbage(int limit) => false;

    protected static void RequireStamp(in CommandEnvelope envelope)
    {
        if (envelope.Time is null)
        {
            throw new InvalidDataException("A timer or idempotency key lacks the leader's time.");
        }
    }
}
