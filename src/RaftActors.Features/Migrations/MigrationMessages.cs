using System.Buffers.Binary;
using RaftActors.Features.Comparison;
using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;

namespace RaftActors.Features.Migrations;

/// <summary>Run the migration, and pause without committing it. A <see cref="MigrationEnded"/> always follows.</summary>
internal sealed record BeginMigration(MigrationAttempt Attempt) : MachineRequest
{
    public override void Run(AppliedState state) => state.Machine.BeginMigration(Attempt);
}

/// <summary>Undo the attempt, unless it has ended.</summary>
internal sealed record UndoMigration(MigrationAttempt Attempt) : MachineRequest
{
    public override void Run(AppliedState state) => state.Machine.UndoMigration(Attempt);
}

/// <summary><c>OnVersionRaised</c> has returned, or has thrown.</summary>
/// <param name="Error">What it has thrown.</param>
/// <param name="Result">The hash of the migrated state, on the basis of the state before it; null if there is none.</param>
internal sealed record MigrationRan(string? Error, Witness? Result = null) : IFeatureInput;

/// <summary>The attempt is kept or undone.</summary>
/// <param name="NeedsRestart">It can be undone only by replacing the state machine.</param>
internal sealed record MigrationEnded(bool NeedsRestart = false) : IFeatureInput;

/// <summary>To a leader: nothing but migrations is in the way of finalizing. An open round ends unless this is repeated.</summary>
/// <param name="Labels">The streams and tenants that are meant.</param>
/// <param name="MayBegin">False while its writes would only wait for the slow migration of another stream.</param>
internal sealed record MigrationsDue(string[] Labels, bool MayBegin) : IFeatureInput;

/// <summary>To a leader: the migration of another stream has failed, so there will be no decision.</summary>
internal sealed record MigrationsOff : IFeatureInput;

/// <summary>To a leader whose migration has failed: an operator wants to finalize now.</summary>
internal sealed record MigrationRetryWanted : IFeatureInput;

/// <summary>
/// From the leader, at every heartbeat of a round: migrate the state that this entry leaves, and say how far you are. It has the kind of
/// a <see cref="Versions.VersionPoll"/>, whose own rounds are not negative.
/// </summary>
internal sealed record MigrationPoll(long Round, LogIndex After, int Version) : ReplicaMessage
{
    /// <summary>The bytes of the version and the seed.</summary>
    public const int SeededSize = sizeof(int) + 16;

    /// <summary>The <see cref="Versions.LogRules.Seed"/> that the raise will have; 0 for none. Release 0.7.0 ignores it.</summary>
    public UInt128 Seed { get; init; }

    public override MessageFields Encode()
    {
        byte[] data = new byte[SeededSize];
        BinaryPrimitives.WriteInt32LittleEndian(data, Version);
        BinaryPrimitives.WriteUInt128LittleEndian(data.AsSpan(sizeof(int)), Seed);
        return new(1, [-Round, After.Value], Seed == 0 ? data[..sizeof(int)] : data);
    }
}

/// <summary>From the leader: undo your attempt. The error is empty if nothing has failed.</summary>
internal sealed record MigrationCalledOff(long Round, string Error) : ReplicaMessage
{
    public override MessageFields Encode() => new(1, [-Round, 0], Error);
}

/// <summary>The numbers are part of the wire format.</summary>
internal enum AttemptOutcome
{
    /// <summary>It is running, or the member has yet to get there.</summary>
    Pending = 0,
    Succeeded = 1,
    Failed = 2,

    /// <summary>The member has stopped, or has no such migration.</summary>
    Abstains = 3,
}

internal sealed record MigrationReport(long Round, AttemptOutcome Outcome, string Error = "") : ReplicaMessage
{
    /// <summary>See <see cref="MigrationRan.Result"/>.</summary>
    public Witness? Result { get; init; }

    public override MessageFields Encode() =>
        new(17, Result is var (basis, hash) ? [Round, (long)Outcome, (long)basis, (long)hash] : [Round, (long)Outcome], Error);
}

internal static class MigrationMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (1, [< 0 and > long.MinValue and var round, 0]) => new MigrationCalledOff(-round, fields.Text),
        (1, [< 0 and > long.MinValue and var round, > 0 and var after]) when fields.Data.Length >= sizeof(int) =>
            new MigrationPoll(-round, new(after), BinaryPrimitives.ReadInt32LittleEndian(fields.Data.Span))
            {
                Seed = fields.Data.Length < MigrationPoll.SeededSize
                    ? 0
                    : BinaryPrimitives.ReadUInt128LittleEndian(fields.Data.Span[sizeof(int)..]),
            },
        (17, [var round, >= 0 and <= 3 and var outcome, ..] n) => new MigrationReport(round, (AttemptOutcome)outcome, fields.Text)
        {
            Result = n.Length > 3 ? new Witness((ulong)n[2], (ulong)n[3]) : null,
        },
        _ => null,
    };
}
