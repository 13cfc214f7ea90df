using System.CommandLine;
using System.Security.Cryptography;
using RaftActors.Internal.Operations.State;
using RaftActors.Node.Migration;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Records;

/// <summary><c>raftactors persistence replace</c> and <c>remove</c>: previews a change of one record, and makes it if confirmed.</summary>
internal sealed class RepairCommand
{
    private const int BytesInPreview = 2000;

    private readonly Option<string?> _file = new("--file") { Description = "The new payload. Without it, the payload stays." };
    private readonly Option<bool> _raw = new("--raw") { Description = "Keep the file's byte order mark, encoding and line breaks." };
    private readonly Option<int?> _serializer = new("--serializer") { Description = "The identifier of another serializer." };
    private readonly Option<string?> _manifest = new("--manifest") { Description = "Another manifest for the serializer." };
    private readonly Option<string?> _adapter = new("--adapter-manifest") { Description = "Another manifest for the event adapter." };
    private readonly Option<string?> _confirm = new("--confirm")
    {
        Description = "The words that the preview prints. Without them nothing is changed.",
    };

    private readonly Command _command;
    private readonly RecordOptions _records;
    private readonly bool _isRemoval;
    private readonly List<string> _notes = [];

    private RepairCommand(bool isRemoval)
    {
        _isRemoval = isRemoval;
        _command = isRemoval
            ? new("remove", "Show one event or snapshot, and remove it permanently.")
            : new("replace", "Show one event or snapshot beside its replacement, and replace it permanently.");
        _records = new RecordOptions(_command, hasEvents: true, hasSnapshots: true);
        Option[] changes = isRemoval ? [] : [_file, _serializer, _manifest, _adapter];
        Array.ForEach<Option>(isRemoval ? [_confirm] : [.. changes, _raw, _confirm], _command.Options.Add);
        _command.Validators.Add(result =>
        {
            if (!isRemoval && changes.All(option => result.GetResult(option) is null))
            {
                result.AddError("Say what to change: --file, --serializer, --manifest or --adapter-manifest.");
            }
        });
    }

    public static Command Create(bool isRemoval)
    {
        RepairCommand repair = new(isRemoval);
        return JournalTarget.On(repair._command, repair.RunAsync);
    }

    private static async Task<int> AnswerAsync(int code, params (string Name, object? Value)[] answer)
    {
        await Console.Out.WriteLineAsync(JsonLine.Compact.Of(answer)).ConfigureAwait(false);
        return code;
    }

    // Not the blob of an upload, which is new for each run.
    private static byte[] HashOf(JournalRecord? record, byte[] bytes) => record is null ? [] : Binary.Encode(to =>
    {
        (record.Payload with { Content = Content.Of(SHA256.HashData(bytes)) }).Write(to);
        to.Write(record.Event?.AdapterManifest ?? "");
    });

    private async Task<int> RunAsync(ParseResult parsed, RemoteJournal journal)
    {
        JournalRecord old = await _records.ReadOneAsync(parsed, journal).ConfigureAwait(false);
        byte[]? file = _isRemoval || parsed.GetValue(_file) is not { } path
            ? null
            : await PayloadFile.ReadAsync(path, old.Event is null ? Limits.Snapshot : Limits.AtomicWrite).ConfigureAwait(false);
        byte[] oldBytes = await journal.LoadAsync(old, isWhole: file is not null).ConfigureAwait(false);
        byte[] bytes = file is null ? oldBytes : parsed.GetValue(_raw) ? file : PayloadFile.Restore(file, oldBytes, _notes);
        JournalRecord? replacement = _isRemoval ? null : Change(parsed, old, oldBytes, bytes);
        byte[] change = HashOf(replacement, bytes);
        if (change.SequenceEqual(HashOf(old, oldBytes)))
        {
            _notes.Add($"Nothing to do: {old} is like that already.");
            await Console.Error.WriteLineAsync(TerminalText.Clean(string.Join(' ', _notes))).ConfigureAwait(false);
            return await AnswerAsync(ExitCode.Ok, ("outcome", "unchanged")).ConfigureAwait(false);
        }

        // The words fit only this record as it is now, and this replacement.
        string hash = Convert.ToHexStringLower(SHA256.HashData([.. old.Hash, .. change, .. Binary.Utf8.GetBytes(old.Id)]), 0, 6);
        string words = $"{_command.Name} {old.Kind} {old.Number} {hash}";
        if (parsed.GetValue(_confirm) != words)
        {
            await AddConsequencesAsync(old, journal).ConfigureAwait(false);
            await Console.Error.WriteLineAsync(Preview(old, oldBytes, replacement, bytes, words, parsed.GetValue(_confirm) is not null))
                .ConfigureAwait(false);
            return await AnswerAsync(ExitCode.Failure, ("outcome", "unconfirmed"), ("confirmation", words)).ConfigureAwait(false);
        }

        if (replacement is not null)
        {
            Content content = await journal.StoreAsync(replacement.Payload.Content).ConfigureAwait(false);
            replacement = replacement with { Payload = replacement.Payload with { Content = content } };
        }

        StateChange done = await journal.ChangeAsync(old.RepairWith(replacement)).ConfigureAwait(false);
        return await AnswerAsync(ExitCode.Ok, ("outcome", "done"), ("index", done.Index.Value), ("summary", done.Summary))
            .ConfigureAwait(false);
    }

    private JournalRecord Change(ParseResult parsed, JournalRecord old, byte[] oldBytes, byte[] bytes)
    {
        if (old.Event is null && parsed.GetValue(_adapter) is not null)
        {
            throw new MigrationException("A snapshot has no --adapter-manifest.", ExitCode.Usage);
        }

        bool isSame = bytes.SequenceEqual(oldBytes);
        Payload payload = new(
            parsed.GetValue(_serializer) ?? old.Payload.SerializerId,
            parsed.GetValue(_manifest) ?? old.Payload.Manifest,
            isSame ? old.Payload.Content : Content.Of(bytes));
        EventRecord? changed = old.Event is { } e
            ? e with { Payload = payload, AdapterManifest = parsed.GetValue(_adapter) ?? e.AdapterManifest }
            : null;
        try
        {
            int metadata = changed?.MeasureMetadata() ?? Binary.Utf8.GetByteCount(payload.Manifest);
            Refusals.CheckLimit(metadata, Limits.Metadata, "A record", "bytes of tags and manifests");
        }
        catch (Exception error) when (error is RaftActorsException or ArgumentException)
        {
            throw new MigrationException(error.Message, ExitCode.Usage, error);
        }

        if (!isSame && oldBytes is [(byte)'{' or (byte)'[', ..] && PayloadFile.JsonErrorIn(bytes) is { } line)
        {
            _notes.Add($"Warning: the old text looks like JSON, but line {line} of {parsed.GetValue(_file)} is not valid JSON in UTF-8.");
        }

        return old with { Payload = payload, Event = changed };
    }

    private async Task AddConsequencesAsync(JournalRecord old, RemoteJournal journal)
    {
        StoredId numbers = await journal.NumbersOfAsync(old.Id).ConfigureAwait(false);
        JournalRecord? covering = await journal.SnapshotsAsync(old.Id, old.Event is null ? numbers.DeletedTo : old.Number, long.MaxValue)
            .FirstOrDefaultAsync(snapshot => old.Event is not null || snapshot.Number != old.Number).ConfigureAwait(false);
        if (old.Event is not null && covering is not null)
        {
            _notes.Add($"Snapshot {covering.Number} and later ones still hold this event's effect, and a recovery starts from the latest.");
        }

        if (old.Event is null && _isRemoval && covering is null && numbers.DeletedTo > 0 && old.Number >= numbers.DeletedTo)
        {
            _notes.Add($"Warning: the events up to {numbers.DeletedTo} are deleted, and no other snapshot has them. Their effect is lost.");
        }

        _notes.Add(old.Event is null
            ? "A running actor keeps its state until it recovers again."
            : "A running actor keeps its state until it recovers again, and a projection that has passed this offset does not notice.");
    }

    private string Preview(JournalRecord old, byte[] oldBytes, JournalRecord? replacement, byte[] bytes, string words, bool isMismatch)
    {
        // Both excerpts begin shortly before the first difference.
        int same = bytes.AsSpan().CommonPrefixLength(oldBytes);
        int from = same < BytesInPreview / 4 || replacement is null || replacement.Payload.Content == old.Payload.Content ? 0 : same - 100;
        string[] after = replacement is null ? [] : ["Replacement:", RecordText.Details(replacement, bytes, from, BytesInPreview)];
        string[] mismatch = isMismatch ? ["The confirmation does not fit: the record, the file or an option has changed."] : [];
        return string.Join(Environment.NewLine,
        [
            "Stored:",
            RecordText.Details(old, oldBytes, from, BytesInPreview),
            .. after,
            .. _notes.Select(TerminalText.Clean),
            .. mismatch,
            $"Nothing was changed. To {_command.Name} the {old.Kind} for good, add: --confirm \"{words}\"",
        ]);
    }
}
