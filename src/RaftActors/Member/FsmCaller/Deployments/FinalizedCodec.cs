using Akka.Actor;
using RaftActors.Features.Readers;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Members.FsmCaller.Deployments;

/// <summary>
/// Writes the commands and state of one state machine so that the finalized build reads them. What depends on
/// <see cref="Rules"/> or <see cref="Form"/> belongs to the state machine's actor; the rest is thread-safe.
/// </summary>
internal sealed class FinalizedCodec(ObjectCodec codec, Type machine, Shape commands, Shape stateShape, Lazy<BuildSchema> schema)
{
    public BuildSchema Schema => schema.Value;

    public ExtendedActorSystem System => codec.System;

    public LogRules Rules { get; private set; } = LogRules.None;

    /// <summary>The form under the <see cref="Rules"/>.</summary>
    public FinalizedForm? Form { get; private set; }

    /// <summary>
    /// Apart from names and added members, the state has the shape of the finalized build's. In that form, all builds have one digest.
    /// </summary>
    public bool HasFinalizedState => Rules is { Format: > 0, Schema.IsEmpty: false } && Form?.KeepsShapeOf(stateShape.Type) != false;

    /// <summary>Null if this build can write as it likes.</summary>
    public FinalizedForm? FormUnder(LogRules rules) => rules.Format > 0 ? Schema.FormUnder(rules.Schema) : null;

    /// <summary>The rules that hold from now on. They change at the same index on all members.</summary>
    public void Adopt(LogRules rules, StreamTables tables)
    {
        (bool isFirstSchema, bool isOtherSchema) = (Rules.Schema.IsEmpty, !Rules.Schema.AsSpan().SequenceEqual(rules.Schema.AsSpan()));
        (Rules, Form) = (rules, FormUnder(rules));

        // A replay learns only now which build was being deployed, or has written a log of release 0.3.0, and so which events it had.
        if (isOtherSchema && Form is { } form)
        {
            tables.Get<ReaderTable>().Events.Rewrite(command =>
                isFirstSchema || command.Early is not null ? FinalizedEvents.Under(form, command.Early ?? command.Events, codec) : command);
        }
    }

    public FinalizedEvents NewEvents() => new(codec);

    public BuildChanges ChangesSince(FinalizedForm form) => new(machine, commands.Type, form);

    /// <inheritdoc cref="FinalizedRequests.Rewrite"/>
    public byte[]? Rewrite(ReadOnlyMemory<byte> request, FinalizedForm? form, bool isExact = true, bool isTimer = false) =>
        FinalizedRequests.Rewrite(request, commands, form, codec.System, isExact, isTimer);

    /// <summary>Takes the state as this build has encoded it, and adds the check of the result to the read-back.</summary>
    public byte[] TranslateState(object state, byte[] own, ref Action? readBack)
    {
        if (Form is null || own is not [ValueFormat.Kind, ..])
        {
            return own;
        }

        Translation translation = new(Form, ValueUse.State);
        byte[] translated = translation.Write(state, stateShape, codec.System);
        ThrowIfDeferred(translation.Lack);
        if (!translation.IsChanged)
        {
            return own;
        }

        readBack += () => ThrowIfDeferred(translation.Loss(translated, own, stateShape, codec.System));
        return translated;
    }

    /// <summary>Encodes a state in the form that held when it was captured.</summary>
    public void Write(CapturedState state, FinalizedForm? form, Action<ReadOnlyMemory<byte>> write, CancellationToken cancellation)
    {
        Translation? translation = form is null ? null : new(form, ValueUse.State);
        if (translation is not null)
        {
            state.Survey(translation, cancellation);
            ThrowIfDeferred(translation.Lack);
        }

        if (translation is not { IsChanged: true })
        {
            state.WriteTo(write, cancellation);
            return;
        }

        byte[] own = state.Encode(), translated = state.Translate(translation);
        ThrowIfDeferred(translation.Loss(translated, own, stateShape, codec.System));
        write(translated);
    }

    private static void ThrowIfDeferred(string? lack)
    {
        if (lack is not null)
        {
            throw NotFinalizedException.OfSnapshot(lack);
        }
    }
}
