using System.Collections.Immutable;
using RaftActors.TestKit.Local;

namespace RaftActors.TestKit.Tests.Stores;

/// <summary>A member with a state on disk loses its power before every change of its journal, its snapshots and its store.</summary>
public sealed class StoreCrashSpec
{
    private const string Replacing = "mark the store, delete the store, create the store, import the records, import the data, commit, "
        + "sync the store, end the sync, save a snapshot block, delete a snapshot block";

    private const string Applying = "write to the journal, sync the journal, commit";
    private const string Compacting = Applying + ", sync the store, end the sync";
    private const string Moving = Compacting + ", create the store, delete a snapshot block";

    [Theory]
    [InlineData(Operation.Lead, Applying)]
    [InlineData(Operation.Follow, Applying)]
    [InlineData(Operation.Compact, Compacting)]
    [InlineData(Operation.Send, "export, sync the store, save a snapshot block, delete a snapshot block")]
    [InlineData(Operation.Install, Replacing)]
    public void Nothing_must_be_lost_or_repeated_when_the_store_loses_what_it_has_not_synced(Operation operation, string expected) =>
        Assert.Empty(expected.Split(", ").Except(Scene.AtEveryStep(operation, (scene, n) => Crash(scene, n, losesUnsynced: true))));

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData(Operation.Rebuild)]
    [InlineData(Operation.Refetch)]
    public void The_same_must_hold_when_the_store_is_replaced_for_another_reason(Operation operation) =>
        Nothing_must_be_lost_or_repeated_when_the_store_loses_what_it_has_not_synced(operation, Replacing);

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData(true)]
    [InlineData(false)]
    public void The_same_must_hold_during_a_move_to_disk(bool losesUnsynced) =>
        Assert.Empty(Moving.Split(", ").Except(Scene.AtEveryStep(Operation.Move, (scene, n) => Crash(scene, n, losesUnsynced))));

    /// <summary>The store is as far ahead of the journal as it can be.</summary>
    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData(Operation.Lead, Applying)]
    [InlineData(Operation.Follow, Applying)]
    [InlineData(Operation.Compact, Compacting)]
    [InlineData(Operation.Install, Replacing)]
    public void Nothing_must_be_lost_or_repeated_when_only_the_journal_loses_its_last_writes(Operation operation, string expected) =>
        Assert.Empty(expected.Split(", ").Except(Scene.AtEveryStep(operation, (scene, n) => Crash(scene, n, losesUnsynced: false))));

    /// <summary>An actor's turn cannot be cut short. So the folder is recorded at the step, and put back after that turn.</summary>
    private static string? Crash(Scene scene, int at, bool losesUnsynced)
    {
        (string Step, FolderImage Files)? cut = null;
        scene.Journal.OnChange = step => Count(step, files => files);
        scene.Disk.OnStep = (step, changesFiles) =>
        {
            if (step == "create the store" && scene.Disk.LastClosed is not null)
            {
                // The runtime has done these two since it closed the old store.
                Count("mark the store", files => files.SetItems(
                    scene.Disk.LastClosed.Files.Select(file => KeyValuePair.Create(Path.Combine("store", file.Key), file.Value))));
                Count("delete the store", files => files);
            }

            _ = changesFiles && Count(step, files => files);
        };
        scene.Play(() => cut is not null);
        (scene.Journal.OnChange, scene.Disk.OnStep) = (_ => true, (_, _) => { });
        if (cut is not (string name, FolderImage image))
        {
            return null;
        }

        // Writes of the journal that were under way survive or not as the seed says, or are all lost.
        scene.Cluster.Crash(scene.Victim, loseUnconfirmed: !losesUnsynced);
        (losesUnsynced ? new FolderImage(image.Files.Remove(Path.Combine("store", ListStore.Unsynced))) : image).WriteTo(scene.Folder);
        scene.Cluster.Note(scene.Victim, $"the crash was before: {name}");
        scene.Cluster.Restart(scene.Victim);
        return name;

        bool Count(string step, Func<ImmutableDictionary<string, byte[]>, ImmutableDictionary<string, byte[]>> change)
        {
            if (at-- == 0)
            {
                cut = (step, new FolderImage(change(FolderImage.Of(scene.Folder).Files)));
            }

            return cut is null;
        }
    }
}
