using Microsoft.Data.Sqlite;
using RaftActors.Disk;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Plain;

/// <summary>Makes a store of an ordinary database or its dump, or names everything in it that cannot be replicated.</summary>
internal static class PlainImport
{
    /// <inheritdoc cref="IImportsFiles.Load"/>
    /// <remarks>Only a <c>RaftDatabase</c> follows SQLite in accepting deferred keys, and rows that refer to missing rows.</remarks>
    public static LoadedFile Load(
        string path, string folder, bool mustRepeat, Action<string> onProgress, CancellationToken cancellation, bool followsSqlite = false)
    {
        FileWork work = new(onProgress, cancellation);
        ImportProblems problems = new(path);
        SourceFile file = new(path, problems);
        string state = Path.Combine(folder, DatabaseFile.Name);
        string temporary = Path.Combine(folder, "source.db");
        try
        {
            // First of all, because it configures SQLite for the process.
            using (Database empty = DatabaseFile.Open(state, StoreOptions.Default))
            {
                empty.CheckpointOnClose();
            }

            using Database source = file.Open(temporary, work, mustRepeat);
            using Database target = work.Open(state, Database.ReadWrite);
            List<SchemaObject> all = ReadSchema(source, work, problems, followsSqlite);
            ContentDigest digest = new(target) { IsPaused = true };
            DatabaseCopy copy = new(source, target, work);
            CheckAndCopy(all, new RowCheck(source, problems, followsSqlite), copy, work, problems);
            file.CheckUnchanged();
            if (!problems.IsEmpty)
            {
                throw problems.Refusal();
            }

            CopyHeader(source, target, digest, followsSqlite);
            copy.Commit();
            work.Show("computing the digest");
            digest.OnSchemaChanged();
            digest.ComputeStale();
            digest.Store();
            return new LoadedFile(() => new SqliteStore(folder, new StateConnection(), StoreOptions.Default), copy.Hash)
            {
                Version = PlainExport.VersionOf(source),
                Header = HeaderField.All.Aggregate(0UL, (numbers, header) => (numbers << 32) | (uint)target.Number(header.ReadSql)),
                Tables = SchemaObject.CountTables(all),
                Rows = copy.Rows,
            };
        }
        catch (SqliteException e)
        {
            cancellation.ThrowIfCancellationRequested();
            file.CheckUnchanged();
            throw ImportProblems.IsOfContent(e)
                ? problems.Last(ImportProblems.Damage(ImportProblems.TextOf(e)))
                : new IOException($"{path} cannot be imported in {folder}: {e.Message}", e);
        }
        finally
        {
            HeldFiles.Delete(temporary);
        }
    }

    private static List<SchemaObject> ReadSchema(Database source, FileWork work, ImportProblems problems, bool followsSqlite)
    {
        work.Show("checking the schema");
        List<SchemaObject> all = SchemaObject.AllOf(source);
        if (SchemaObject.CountTables(all) == 0 && problems.IsEmpty)
        {
            throw problems.Last("It holds no table");
        }

        if (source.Number("PRAGMA application_id") == DatabaseFile.ApplicationId)
        {
            throw problems.Last("It is the store of a member. Get a plain file with 'raftactors sqlite export', and import that");
        }

        SchemaCheck.Run(all, work, problems, followsSqlite);
        return all;
    }

    private static void CopyHeader(Database source, Database target, ContentDigest digest, bool followsSqlite)
    {
        // The numbers of an export are those of RaftActors. The digest has to see the records.
        digest.IsPaused = false;
        foreach (HeaderField header in PlainExport.VersionOf(source) is null ? HeaderField.All : [])
        {
            header.CopyToStore(source, target);
        }

        if (followsSqlite)
        {
            HeaderField.UseIn(target);
        }

        digest.IsPaused = true;
    }

    private static void CheckAndCopy(List<SchemaObject> all, RowCheck rows, DatabaseCopy copy, FileWork work, ImportProblems problems)
    {
        copy.Begin();
        foreach (SchemaObject item in DatabaseCopy.InOrder(all).Where(item => !item.IsOfRuntime && !problems.Uncreated.Contains(item.Name)))
        {
            work.Show($"checking {item.Name}");
            try
            {
                // After a problem, only the rows of tables can add to the list.
                if (item.HasPages || item.Type == "virtual" ? rows.Run(item) : problems.IsEmpty)
                {
                    copy.Add(item);
                }
            }
            catch (SqliteException e) when (ImportProblems.IsOfContent(e))
            {
                problems.Add(item, ImportProblems.Explain(e));
            }
        }
    }
}
