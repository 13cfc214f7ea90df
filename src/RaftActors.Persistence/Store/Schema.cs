namespace RaftActors.Persistence.Store;

internal static class Schema
{
    /// <summary>Version 1. Members compare the schema, so this text never changes: a later version adds a step.</summary>
    public const string First = """
        -- One row. No offset up to the floor is given out again, although its event may be deleted.
        CREATE TABLE journal (floor INTEGER NOT NULL, importing TEXT NOT NULL);
        INSERT INTO journal VALUES (0, '');

        -- The offsets between the two may have belonged to a history that a restore has lost.
        CREATE TABLE gaps (below INTEGER PRIMARY KEY, above INTEGER NOT NULL);

        -- Spent is the last number of a write that ended with rejected events. Writers has 8 bytes for each of the latest.
        CREATE TABLE entities (
            entity INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, highest INTEGER NOT NULL, deleted_to INTEGER NOT NULL,
            spent INTEGER NOT NULL, writers BLOB NOT NULL, recent BLOB NOT NULL);
        CREATE TABLE events (ordering INTEGER PRIMARY KEY, entity INTEGER NOT NULL, sequence_nr INTEGER NOT NULL, record BLOB NOT NULL);

        -- Where an entity's events are, up to a number. The latest list is in entities.recent, where many entities share a page. With
        -- an index of the events, each entity would change a page of its own in every transaction.
        CREATE TABLE runs (entity INTEGER, up_to INTEGER, list BLOB NOT NULL, PRIMARY KEY (entity, up_to)) WITHOUT ROWID;
        CREATE TABLE tags (tag TEXT, ordering INTEGER, PRIMARY KEY (tag, ordering)) WITHOUT ROWID;

        -- The entities that still have rows of deleted events.
        CREATE TABLE deleting (entity INTEGER PRIMARY KEY);

        CREATE TABLE snapshots (
            id TEXT NOT NULL, sequence_nr INTEGER NOT NULL, timestamp INTEGER NOT NULL, blob INTEGER NOT NULL, payload BLOB NOT NULL,
            PRIMARY KEY (id, sequence_nr));

        CREATE TABLE parts (blob INTEGER NOT NULL, number INTEGER NOT NULL, bytes BLOB NOT NULL, PRIMARY KEY (blob, number));

        -- The blobs to which nothing refers yet, or any more.
        CREATE TABLE loose_blobs (blob INTEGER PRIMARY KEY, expires INTEGER NOT NULL);
        CREATE INDEX loose_blobs_by_expiry ON loose_blobs (expires);
        """;
}
