using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Membership;

/// <summary>Founders compare their files before any of them imports one. The spec plays the runtime, which reads and imports.</summary>
[Trait("Tier", "Quick")]
public sealed class FileComparisonSpec
{
    private static readonly uint[] Three = [1, 2, 3];
    private static readonly FoundingFile Production = new(0xAAAAAA0000000001, Version: 1, Rows: 5000);
    private static readonly FoundingFile Sample = new(0xBBBBBB0000000001, Version: 1, Rows: 2);

    private readonly ListedNodes _nodes = new();
    private readonly Dictionary<uint, FoundingFile?> _files = [];

    /// <summary>The nodes that have stopped to import, each with its file.</summary>
    private readonly Dictionary<uint, FoundingFile> _importing = [];
    private int _handled;

    [Fact]
    public void Different_files_must_be_named_by_all_and_imported_only_when_corrected()
    {
        Start(Production, 1);
        Start(Sample, 2);
        Start(null, 3);
        Run();
        Assert.Empty(_importing);
        Assert.All(Three, id => Assert.Matches("different files.*node 1: 5000 rows.*node 2: 2 rows", _nodes[id].WhyNotFounded));

        Start(Production, 2);
        Run();
        Assert.Equal(Production, Assert.Single(_importing.Values.Distinct()));
        Assert.Null(_nodes.Effects.Where(e => e.Node == 3).Select(e => e.Effect).OfType<Effect.FilesCompared>().Last().Difference);
    }

    [Fact]
    public void Only_file_must_be_imported_without_being_read_first()
    {
        Start(Production, 1);
        Start(null, 2, 3);
        Run();
        Assert.Equal([1u], _importing.Keys);
        Assert.DoesNotContain(_nodes.Effects, e => e.Effect is Effect.FileComparisonDue);
    }

    [Fact]
    public void Founders_without_an_import_must_not_found_an_empty_stream_beside_one()
    {
        Start(null, 1);
        StartWithoutImport(2, 3);
        Run();
        Assert.Contains("node 1 is set to import a file that it does not have", _nodes[2].WhyNotFounded, StringComparison.Ordinal);

        // It holds while the node is down, and against a delayed message from before it was set to import.
        _nodes.Stop(1);
        Receive(2, from: 1, new(Term.Zero, 7, Asks: true, []) { Membership = Voters(Three), ComparesFiles = true });
        Run();
        Assert.Null(_nodes[2].Founding);

        Start(Production, 1);
        Run();
        FinishImport(1);
        Run();
        Assert.All(Three, id => Assert.Equal(StreamIdentity.Draw(Production.Fingerprint), _nodes[id].Identity));
    }

    [Fact]
    public void Founders_must_start_empty_when_the_import_is_removed()
    {
        Start(null, 1);
        StartWithoutImport(2, 3);
        Run();
        StartWithoutImport(1);
        _nodes.Write("a", Three);
        Assert.Equal("a", _nodes.Values(3));
    }

    [Fact]
    public void Consent_of_a_founder_that_has_stopped_must_expire()
    {
        Start(Sample, 1);
        Start(null, 2);
        Run();
        _nodes.Stop(2);
        Run();
        Start(null, 3);
        Run();
        Assert.Empty(_importing);
        Assert.EndsWith("node 2 has not answered", _nodes[1].WhyNotFounded, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, 0, true)]
    [InlineData(true, 1, false)]
    [InlineData(false, 0, false)]
    public void Only_an_answer_of_a_release_that_compares_must_count_as_consent(bool compares, ulong otherQuestion, bool imports)
    {
        Start(Sample, 1);
        Start(null, 3);
        Run();
        ulong context = _nodes.Effects.Where(e => e.Node == 1).Select(e => e.Effect).OfType<Effect.Send>()
            .Where(send => send.To == Node(2)).Select(send => send.Message).OfType<Introduction>().Last().Context;

        Introduction answer = new(Term.Zero, context + otherQuestion, Asks: false, []) { Membership = Voters(Three) };
        Receive(1, from: 2, answer with { ComparesFiles = compares });
        Run();

        Assert.Equal(imports, _importing.ContainsKey(1));
    }

    [Fact]
    public void Late_founder_with_another_file_must_not_join_until_that_is_corrected()
    {
        Start(Sample, 2);
        Start(null, 1, 3);
        Run();
        Start(Production, 1);
        FinishImport(2);
        Run();
        Assert.Null(_nodes[1].Founding);
        Assert.Contains("not founded with the file that node 1 is to import (5000 rows", _nodes[1].WhyNotFounded, StringComparison.Ordinal);

        Start(Sample, 1);
        Run();
        Assert.Equal(_nodes[2].Identity, _nodes[1].Identity);
    }

    [Fact]
    public void Late_founder_with_a_file_must_not_join_a_stream_that_was_founded_empty()
    {
        StartWithoutImport(2, 3);
        _nodes.Write("a", 2, 3);
        Start(Production, 1);
        Run();
        Assert.Contains("the stream on nodes 2,3 was not founded with the file", _nodes[1].WhyNotFounded, StringComparison.Ordinal);

        _nodes.Wipe(2, 3);
        StartWithoutImport(2, 3);
        Run();
        Assert.Equal([1u], _importing.Keys);
    }

    [Fact]
    public void Founder_that_has_lost_its_disk_must_join_whatever_file_is_left()
    {
        StartWithoutImport(Three);
        _nodes.Write("a", Three);
        _nodes.Wipe(1);
        Start(Sample, 1);
        Run();
        Assert.NotNull(_nodes[1].Founding);
        Assert.DoesNotContain(_nodes.Effects, e => e.Effect is Effect.FileComparisonDue);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void No_order_of_starts_crashes_and_new_files_must_import_two_contents()
    {
        Random random = new(1);
        int founded = Enumerable.Range(0, 100).Count(_ => new FileComparisonSpec().RunFaults(random));
        Assert.InRange(founded, 20, 100);
    }

    /// <summary>True if a file was imported.</summary>
    private bool RunFaults(Random random)
    {
        FoundingFile?[] files = [Production, Sample, null];
        HashSet<FoundingFile> imported = [];
        for (int step = 0; step < 60; step++)
        {
            uint id = Three[random.Next(Three.Length)];
            if (_importing.TryGetValue(id, out FoundingFile? file) && random.Next(2) == 0)
            {
                imported.Add(file);
                FinishImport(id);
            }
            else
            {
                Start(files[random.Next(files.Length)], id);
            }

            uint unheard = (uint)random.Next(10);
            _nodes.Cut = (from, _) => from == unheard;
            Run(random.Next(4) == 0 ? 3 : random.Next(8) / 1000.0);
            Assert.InRange(imported.Concat(_importing.Values).Distinct().Count(), 0, 1);
        }

        return imported.Count > 0;
    }

    private void Start(FoundingFile? file, params uint[] ids)
    {
        foreach (uint id in ids)
        {
            _files[id] = file;
            _importing.Remove(id);
            Restart(id, file is null ? null : FoundingFile.Unread);
        }
    }

    private void Restart(uint id, FoundingFile? known)
    {
        _nodes.Options = o => o with { DefersFounding = true, FoundingFile = known };
        _nodes.Start(Three, id);
    }

    private void StartWithoutImport(params uint[] ids)
    {
        _nodes.Options = o => o;
        _nodes.Start(Three, ids);
    }

    private void Receive(uint id, uint from, Introduction message) =>
        _nodes.Step(id, new RaftInput.Received(Node(from), message) { Identity = StreamIdentity.None, Incarnation = 99 });

    /// <summary>Runs the nodes. One that is asked to read its file restarts with the result, and one that is to import it stops.</summary>
    private void Run(double seconds = 20) => _nodes.Run(seconds, until: () =>
    {
        while (_handled < _nodes.Effects.Count)
        {
            (uint id, Effect effect) = _nodes.Effects[_handled++];
            if (effect is Effect.FileComparisonDue)
            {
                Restart(id, _files[id]);
            }
            else if (effect is Effect.FoundingDue && _files[id] is { } file)
            {
                _importing[id] = file;
                _nodes.Stop(id);
            }
        }

        return false;
    });

    private void FinishImport(uint id)
    {
        Assert.True(_importing.Remove(id, out FoundingFile? file));
        EntryId last = new(new Term(1), new LogIndex(1));
        TermState term = new(last.Term, NodeId.None) { Identity = StreamIdentity.Draw(file.Fingerprint) };
        StreamMembership founders = new(Voters(Three).Members, default, QuorumRule.Majority) { Identity = term.Identity };
        _nodes.Disks[id].Add(new LogCompacted(new SnapshotInfo(last, founders), last, last, term)
        {
            Incarnation = _nodes.Disks[id].OfType<IncarnationTaken>().Last().Incarnation,
            Founding = new(Node(id), Voters(Three), IsExact: true, Joins: false),
        });
        Restart(id, file);
    }
}
