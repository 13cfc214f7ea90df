using System.Collections.Concurrent;
using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Models;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine;

/// <summary>Which schema each version of a state machine has. All its streams in a process share it. Thread-safe.</summary>
/// <remarks>The versions before the first that names a migration have the schema of the first migration, without a history.</remarks>
internal sealed class MigrationPlan
{
    private static readonly Dictionary<(Type, int, string), MigrationPlan> Plans = [];
    private static readonly StringComparer IdOrder = StringComparer.OrdinalIgnoreCase;

    private readonly string _machine;
    private readonly string[] _ids;
    private readonly (int Version, string Id)[] _named;
    private readonly (string Find, string Last) _historySql;
    private readonly bool _hasSeeding;
    private readonly ConcurrentDictionary<string, OlderSchema> _older = new(StringComparer.Ordinal);

    private MigrationPlan(string machine, int version, IReadOnlyDictionary<int, string> migrations, DbContext context)
    {
        IMigrationsAssembly assembly = context.GetService<IMigrationsAssembly>();
        CoreOptionsExtension? options = context.GetService<IDbContextOptions>().FindExtension<CoreOptionsExtension>();
        (_machine, _ids, _hasSeeding) = (machine, [.. assembly.Migrations.Keys.Order(IdOrder)], options?.Seeder is not null);
        _historySql = (HistoryOf(context).FindSql, HistoryOf(context).LastSql);
        _named = [.. migrations.OrderBy(static named => named.Key).Select(named => (named.Key, IdOf(named.Value)))];
        Logic = new ModelLogic(context);
        if (_named.Any(named => named.Version < 1 || named.Version > version))
        {
            throw Mistake($"{machine}.Migrations may have only versions from 1 to its StateMachineVersion, which is {version}.");
        }

        if (_named.Zip(_named.Skip(1)).Any(static pair => IdOrder.Compare(pair.First.Id, pair.Second.Id) > 0))
        {
            throw Mistake($"In {machine}.Migrations, a higher version names an earlier migration. Add a new migration to undo one.");
        }

        if (_ids is [.., string last] && _named.LastOrDefault().Id != last)
        {
            string name = context.GetService<IMigrationsIdGenerator>().GetName(last);
            throw Mistake(
                $"The migration {last} belongs to no version. Add [{version + 1}] = \"{name}\" to {machine}.Migrations, or "
                + $"[{version}] if version {version} was never deployed.");
        }

        if (_ids.Length > 0 && context.Database.HasPendingModelChanges()
            && options?.WarningsConfiguration.GetBehavior(RelationalEventId.PendingModelChangesWarning) is null or WarningBehavior.Throw)
        {
            throw Mistake(
                $"The model of {context.GetType().Name} has changes that no migration has. Run 'dotnet ef migrations add', and name the "
                + $"new migration for version {version + 1} in {machine}.Migrations.");
        }

        string IdOf(string name) => assembly.FindMigrationId(name)
            ?? throw Mistake($"{machine}.Migrations names {name}, but {context.GetType().Name} has no such migration.");
    }

    public bool HasOlderSchemas => _ids.Length > 1;

    /// <summary>That of the latest model.</summary>
    public ModelLogic Logic { get; }

    private string Remedy =>
        $"Override {_machine}.CreateContext to return, up to that version, a derived context that has the old build's configuration.";

    /// <exception cref="InvalidOperationException">The model or the migrations would make members differ.</exception>
    public static MigrationPlan Of(Type machine, int version, IReadOnlyDictionary<int, string> migrations, Func<DbContext> create)
    {
        (Type, int, string) key = (machine, version, string.Join(' ', migrations));
        lock (Plans)
        {
            if (!Plans.TryGetValue(key, out MigrationPlan? plan))
            {
                using DbContext context = create();
                Plans[key] = plan = new MigrationPlan(machine.Name, version, migrations, context);
            }

            return plan;
        }
    }

    /// <summary>The migration whose schema the database has; null if this build knows only one schema.</summary>
    public string? LastMigrationOf(DbConnection connection)
    {
        if (!HasOlderSchemas)
        {
            return null;
        }

        using DbCommand command = connection.CreateCommand();
        command.CommandText = _historySql.Find;
        bool hasHistory = command.ExecuteScalar() is not null;
        command.CommandText = _historySql.Last;
        string? last = hasHistory ? command.ExecuteScalar() as string : null;
        return Array.FindLast(_ids, id => IdOrder.Compare(id, last) <= 0) ?? _ids[0];
    }

    /// <summary>Null for the latest schema.</summary>
    /// <exception cref="InvalidOperationException">This build would not store there what the build of that schema did.</exception>
    public OlderSchema? SchemaAfter(string? id, Func<OlderSchema?, DbContext> create)
    {
        OlderSchema? schema = null;
        if (id is null || id == _ids[^1] || _older.TryGetValue(id, out schema))
        {
            return schema;
        }

        lock (_older)
        {
            if (!_older.TryGetValue(id, out schema))
            {
                using DbContext latest = create(null);
                schema = new OlderSchema(
                    _named.First(named => IdOrder.Compare(named.Id, id) > 0).Version - 1,
                    latest.GetService<IModelRuntimeInitializer>().Initialize(MigrationOf(latest, id).TargetModel),
                    latest.GetService<IDesignTimeModel>().Model,
                    _ids.Where(later => IdOrder.Compare(later, id) > 0).SelectMany(later => MigrationOf(latest, later).UpOperations));
                if (schema.WhyUnfit(create) is { } why)
                {
                    throw Mistake(
                        $"This build must still work on the schema of version {schema.Version} ({id}), until the deployment is finalized "
                        + $"and when a log is replayed, but {why}. {Remedy} If that build had this model already, correct the "
                        + "migration's Designer file instead. If the other members have a later version in effect, 'raftactors rebuild' "
                        + "gives this one their state without a replay.");
                }

                _older[id] = schema;
            }

            return schema;
        }
    }

    /// <summary>Refuses a build that has changed the schema of a version that is in effect.</summary>
    public void CheckDatabase(int version, bool hasOwnSteps, Func<OlderSchema?, DbContext> create)
    {
        using DbContext context = create(null);
        if (TargetOf(version) is { } target && Unapplied(context, target).FirstOrDefault() is { } missing)
        {
            throw Mistake(
                $"Version {version} is in effect without the migration {missing}, so that would never run. Name it for a new version in "
                + $"{_machine}.Migrations, and leave the deployed versions as they were. If it is older than a deployed migration, as "
                + "after a merge, generate it again. If the database was just imported, import it again as version 0.");
        }

        if (_ids.Length == 0 && !hasOwnSteps)
        {
            CheckColumns(context);
        }
    }

    /// <summary>Refuses a build whose context, for an earlier version, acts differently from the one that this member has run.</summary>
    public void CheckLogic(DbContext context, string folder, int version)
    {
        if (new ModelLogic(context).ChangeSince(folder, version) is { } change)
        {
            throw Mistake(
                $"This build must act like version {version} until the deployment is finalized and when a log is replayed, but {change} "
                + $"has changed. {Remedy} The new version needs a migration for that, which may be empty. If the results are the same, "
                + $"put HasAnnotation(\"{ModelLogic.Exemption}\", {version}) on that property or entity type instead. "
                + "In an enum, keep the numbers of the existing members, because commands may contain them.");
        }
    }

    /// <param name="previous">The version so far.</param>
    /// <param name="current">The version afterwards.</param>
    /// <param name="create">Creates the context of a schema, with the given migrations or else its own.</param>
    public void Migrate(int previous, int current, Func<OlderSchema?, IMigrationsAssembly?, DbContext> create)
    {
        string? target = TargetOf(current);

        // UseSeeding gets the migrating context. Otherwise that needs no model, and so none that fits an older schema.
        OlderSchema? schema = _hasSeeding && _ids.Length > 0 ? SchemaAfter(target ?? _ids[0], older => create(older, null)) : null;
        using DbContext? latest = schema is null ? null : create(null, null);
        using DbContext context = create(schema, latest?.GetService<IMigrationsAssembly>());
        if (_ids.Length == 0)
        {
            if (previous == 0 && !context.Database.EnsureCreated())
            {
                CheckColumns(context);
            }

            return;
        }

        StateHistory history = HistoryOf(context);
        bool hasHistory = history.Exists();
        bool isCreated = !hasHistory && MigrationOf(context, _ids[0]).UpOperations.OfType<CreateTableOperation>()
            .Any(table => ColumnsOf(context, table.Name).Count > 0);
        if (target is null)
        {
            if (!hasHistory && !isCreated)
            {
                // The other members may have run EnsureCreated, before there were migrations.
                context.Database.Migrate(_ids[0]);
                Execute(context, history.DropSql);
            }

            return;
        }

        if (isCreated)
        {
            history.Create();
            Execute(context, history.GetInsertScript(new HistoryRow(_ids[0], "")));
        }

        // An imported database may be ahead of the version, and EF Core would revert it.
        if (Unapplied(context, target).Any() && context.Database.GetAppliedMigrations().All(id => IdOrder.Compare(id, target) <= 0))
        {
            context.Database.Migrate(target);
        }

        if (Unapplied(context, target).FirstOrDefault() is { } missing)
        {
            throw Mistake($"The database has later migrations than {target}, but lacks {missing}. Generate that again, as the last one.");
        }
    }

    private static InvalidOperationException Mistake(string message) => new(message);

    private static StateHistory HistoryOf(DbContext context) => context.GetService<IHistoryRepository>() as StateHistory
        ?? throw Mistake("IHistoryRepository cannot be replaced, because all members need the same history. Use MigrationsHistoryTable.");

    private static Migration MigrationOf(DbContext context, string id)
    {
        IMigrationsAssembly assembly = context.GetService<IMigrationsAssembly>();
        return assembly.CreateMigration(assembly.Migrations[id], context.Database.ProviderName!);
    }

    private static void Execute(DbContext context, string sql)
    {
        using DbCommand command = context.Database.GetDbConnection().CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }

    private static HashSet<string> ColumnsOf(DbContext context, string table)
    {
        using DbCommand command = context.Database.GetDbConnection().CreateCommand();
        command.CommandText = $"SELECT name FROM pragma_table_xinfo('{table.Replace("'", "''", StringComparison.Ordinal)}')";
        using DbDataReader reader = command.ExecuteReader();
        return new(reader.Cast<DbDataRecord>().Select(static row => row.GetString(0)), StringComparer.OrdinalIgnoreCase);
    }

    private void CheckColumns(DbContext context)
    {
        foreach (ITable table in context.GetService<IDesignTimeModel>().Model.GetRelationalModel().Tables)
        {
            HashSet<string> columns = ColumnsOf(context, table.Name);
            if (!table.IsExcludedFromMigrations && table.Columns.FirstOrDefault(column => !columns.Contains(column.Name)) is { } missing)
            {
                throw Mistake(
                    $"The database has no column {table.Name}.{missing.Name}, and EnsureCreated changes no schema. Generate a migration "
                    + $"from the model that was deployed and a second one for the change, and name that for a new version in {_machine}."
                    + "Migrations.");
            }
        }
    }

    private string? TargetOf(int version) => Array.FindLast(_named, named => named.Version <= version).Id;

    private IEnumerable<string> Unapplied(DbContext context, string target) =>
        _ids.Where(id => IdOrder.Compare(id, target) <= 0).Except(context.Database.GetAppliedMigrations(), IdOrder);
}
