using RaftActors.Internal.Diagnostics.Crashes;

namespace RaftActors.Hosting.Tests.Crashes;

/// <summary>The record of crashes and the turns of suspects, without a node.</summary>
public sealed class CrashFileSpec
{
    private const string Sample =
        "EF7F26240107000000010002000000090000000000000002000000000000002B0300000000000002000000000000002B03000000000000"
        + "02000000000000002C0300000000000002000000000000002C0300000000000001000000";

    private static readonly StreamId A = new(7), B = new(8);
    private static readonly EntryId Entry = new(new Term(2), new LogIndex(812));

    private readonly byte[] _disk = new byte[2 * CrashRecord.Size];
    private readonly List<Exception> _errors = [];

    [Fact]
    public void Record_of_format_1_must_be_read_and_a_damaged_one_ignored()
    {
        Convert.FromHexString(Sample).CopyTo(_disk, 0);
        Assert.Equal(_disk[..CrashRecord.Size], CrashRecord.Decode(_disk[..CrashRecord.Size], 0)!.Encode());

        CrashRecord record = Restart().RecordOf(A);
        Assert.Equal((3, 9UL, 811L), (record.Deaths, record.Build, record.Applied.Index.Value));
        Assert.Equal((Entry, true), (record[WatchedCall.Command].Suspect, record[WatchedCall.Command].IsHeld));

        _disk[20] ^= 1;
        Assert.Equal(0, Restart().RecordOf(A).Deaths);
    }

    [Fact]
    public void Deleted_record_must_leave_nothing_even_if_it_is_written_late()
    {
        CrashFile file = Restart();
        CrashRecord record = Begin(file, A, WatchedCall.Command);
        file.Delete(A);
        file.Write(record);

        Assert.All(_disk, value => Assert.Equal(0, value));
        Assert.Equal(record.Slot, file.RecordOf(B).Slot);
    }

    [Fact]
    public void Deaths_in_a_new_command_must_not_count_against_the_start_of_another_stream()
    {
        CrashFile file = Restart();
        Begin(file, A, WatchedCall.Command);
        Begin(file, B, WatchedCall.Load);

        file = Restart();

        Assert.Equal((1, 0), (file.RecordOf(A)[WatchedCall.Command].Deaths, file.RecordOf(B)[WatchedCall.Load].Deaths));
    }

    [Fact]
    public void Stream_that_the_exit_of_another_has_stopped_must_get_no_further_try()
    {
        CrashFile file = Restart();
        Begin(file, A, WatchedCall.Command);
        file.RecordOf(B).MayTryAgain = true;
        file.Write(file.RecordOf(B));

        Assert.False(Restart().RecordOf(B).MayTryAgain);
    }

    [Fact]
    public void Full_disk_must_be_reported_once_and_throw_nothing()
    {
        using CrashFile file = new(() => new FullDisk(), _errors.Add);
        Begin(file, A, WatchedCall.Command);
        Begin(file, B, WatchedCall.Command);

        Assert.Single(_errors);
    }

    [Fact]
    public void Last_try_must_run_alone_unless_it_hangs()
    {
        List<Action> timeouts = [];
        SuspectTurns turns = new((_, action) => timeouts.Add(action));
        SuspectTurns.Turn[] all = Array.ConvertAll([false, false, true, false], turns.Enter);
        Assert.Equal(2, Begun());

        Array.ForEach(all[..2], turns.Leave);
        timeouts[0]();
        Assert.Equal(3, Begun());

        timeouts[1]();
        Assert.Equal(4, Begun());

        int Begun() => all.Count(turn => turn.Begun.Task.IsCompleted);
    }

    private static CrashRecord Begin(CrashFile file, StreamId stream, WatchedCall call)
    {
        CrashRecord record = file.RecordOf(stream);
        record.Begin(build: 9);
        record[call].Running = Entry;
        file.Write(record);
        return record;
    }

    private CrashFile Restart() => new(() => new MemoryStream(_disk), _errors.Add);

    private sealed class FullDisk : MemoryStream
    {
        public override void Write(ReadOnlySpan<byte> buffer) => throw new IOException("No space left on device");
    }
}
