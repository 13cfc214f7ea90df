using System.Collections.Concurrent;
using System.Collections.ObjectModel;
using System.Reflection;
using Microsoft.EntityFrameworkCore.Migrations;
using RaftActors.EntityFrameworkCore.ContextStateMachine;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Models;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Services;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Protocol;
using RaftActors.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore;

/// <summary>
/// The base class of a typed state machine whose state is the database of an EF Core context. Implement
/// <see cref="IStateMachine{TCommand}"/> and its handlers, and use <see cref="Db"/> in them.
/// </summary>
/// <remarks>
/// A <see cref="DbUpdateException"/> for a violated constraint or a concurrency conflict rejects the command unless it is caught. A member
/// refuses to start with a model or with migrations that would make members differ. This class is frozen: it keeps working on EF Core 10,
/// and gets no new features. New applications use a <see cref="RaftDatabase"/>.
/// </remarks>
/// <typeparam name="TContext">The context. It needs a constructor that takes its options.</typeparam>
public abstract class DbContextStateMachine<TContext> : SqliteStateMachine, IGeneratesKeys
    where TContext : DbContext
{
    private static readonly DbContextOptions<TContext> CommonOptions = new DbContextOptionsBuilder<TContext>().UseSqlite().Options;

    private static readonly ConstructorInvoker? Constructor =
        typeof(TContext).GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Where(static c => c.GetParameters() is [var only] && only.ParameterType.IsAssignableFrom(typeof(DbContextOptions<TContext>)))
            .Select(ConstructorInvoker.Create).FirstOrDefault();

    private static readonly Lazy<SharedModel> SharedModel = new(ContextStateMachine.Services.SharedModel.Create);

    // The classes of state machine and context in which LocalValues has found nothing.
    private static readonly ConcurrentDictionary<(Type, Type), bool> Deterministic = [];

    private MigrationPlan? _plan;
    private EntryClock? _time;

    /// <summary>Creates the state machine. EF Core is first used when the member opens its store.</summary>
    /// <exception cref="NotSupportedException">The application has another major version of EF Core than 10.</exception>
    protected DbContextStateMachine()
    {
        EfVersion.Check(typeof(DbContext).Assembly.GetName().Version!, GetType());
        State.AllowsNestedTransactions = true;
    }

    /// <summary>The highest version in <see cref="Migrations"/>, or 1. Override it to raise the version without a migration.</summary>
    public override int StateMachineVersion => Migrations.Keys.Append(1).Max();

    StreamId IGeneratesKeys.Stream { get; set; }

    /// <summary>
    /// For each version that has changed the schema, the name of its last migration. Add an entry for new migrations, and never change
    /// one that was deployed. A context without migrations needs none: its tables are created as by <c>EnsureCreated</c>.
    /// </summary>
    protected virtual IReadOnlyDictionary<int, string> Migrations => ReadOnlyDictionary<int, string>.Empty;

    /// <summary>
    /// The context of the running command or query. Each gets a new one, which is disposed at its end. A command that leaves changes
    /// unsaved fails. Do not keep the context or its entities in a field.
    /// </summary>
    protected TContext Db
    {
        get
        {
            if (CurrentScope() is not { } scope)
            {
                // Reading the history may move a query to another session.
                scope = new ContextScope(Create(CurrentSchema()));
                State.Session!.UnitOfWork = scope;
            }

            return (TContext)scope.Context;
        }
    }

    /// <summary>
    /// The clock for the context and its interceptors; pass it on in <see cref="CreateContext"/>. In a command, a timer or a migration it
    /// shows <see cref="IApplyContext.Now"/>, and elsewhere the member's own time. Its time zone is UTC, and it has no timers.
    /// </summary>
    protected TimeProvider ReplicatedTime => _time ??= new EntryClock();

    private StateConnection State => (StateConnection)Connection;

    private MigrationPlan Plan => _plan ??= MigrationPlan.Of(GetType(), StateMachineVersion, Migrations, () => Create(null));

    /// <summary>Runs the migrations up to that of <paramref name="current"/>. An override calls it before its own steps.</summary>
    /// <param name="previous">The version of the schema so far; 0 for an empty or an imported database.</param>
    /// <param name="current">The version that it must have afterwards.</param>
    public override void OnVersionRaised(int previous, int current)
    {
        if (CurrentScope()?.FindUnfinished() is { } unsaved)
        {
            throw unsaved;
        }

        // The next use of Db needs the model of the new schema.
        State.Session!.EndUnitOfWork();
        Plan.Migrate(previous, current, Create);
    }

    /// <summary>Creates a context. Override it to pass further arguments, or to map an older schema in a derived context.</summary>
    /// <param name="options">They lead to the member's database, whatever connection <c>OnConfiguring</c> names.</param>
    /// <param name="version">
    /// The highest version that has the database's schema. It is below <see cref="StateMachineVersion"/> while a migration is still to
    /// come, as during a deployment or a replay.
    /// </param>
    protected virtual TContext CreateContext(DbContextOptions<TContext> options, int version) => (TContext?)Constructor?.Invoke(options)
        ?? throw new InvalidOperationException(
            $"{typeof(TContext).Name} needs a constructor that takes only DbContextOptions<{typeof(TContext).Name}> and passes them to "
            + $"its base class. If it needs further arguments, override {nameof(CreateContext)}.");

    internal override void Check(IStateStore store)
    {
        // This builds the model, so that no command has to wait for that.
        MigrationPlan plan = Plan;
        string folder = ((SqliteStore)store).Folder;
        if (store.Get([RecordKeys.Rules]) is { } rules && LogRules.Decode(rules) is { Version: > 0 and var version })
        {
            Action<int, int> raise = OnVersionRaised;
            plan.CheckDatabase(version, hasOwnSteps: raise.Method.DeclaringType != typeof(DbContextStateMachine<TContext>), Create);
            OlderSchema? schema = CurrentSchema();
            if (version < StateMachineVersion)
            {
                using TContext context = Create(schema);
                plan.CheckLogic(context, folder, version);
            }
        }

        plan.Logic.Save(folder, StateMachineVersion);
    }

    private OlderSchema? CurrentSchema()
    {
        string? migration = Plan.LastMigrationOf(State);
        try
        {
            return Plan.SchemaAfter(migration, Create);
        }
        catch (InvalidOperationException refusal) when (State.Session is { Phase: Phase.Command } session)
        {
            // A replay has reached a schema that this build cannot run on. The member must stop even if the handler catches this.
            session.Classify(refusal);
            throw;
        }
    }

    private ContextScope? CurrentScope()
    {
        Session session = State.Session ?? throw new InvalidOperationException("Db can be used only in commands, queries and callbacks.");
        lock (session.Gate)
        {
            session.CheckAccess();
            return (ContextScope?)session.UnitOfWork;
        }
    }

    private TContext Create(OlderSchema? schema) => Create(schema, null);

    private TContext Create(OlderSchema? schema, IMigrationsAssembly? migrations)
    {
        SharedModel? shared = _plan?.HasOlderSchemas == true ? SharedModel.Value : null;
        StateExtension extension = new(State, NewGuid, schema) { SharedModel = shared, Migrations = migrations };
        int version = schema?.Version ?? StateMachineVersion;
        TContext context = CreateContext((DbContextOptions<TContext>)CommonOptions.WithExtension(extension), version);
        if (context.GetService<IDbContextOptions>().FindExtension<StateExtension>() != extension
            || context.Database.GetDbConnection() != State)
        {
            throw new InvalidOperationException(
                $"{context.GetType().Name} does not use the member's database. Create a new context each time, with the options that "
                + $"{nameof(CreateContext)} gets, and without a service provider of your own.");
        }

        if (!Deterministic.ContainsKey((GetType(), context.GetType())))
        {
            LocalValues.Refuse(context, this, _time);
            Deterministic[(GetType(), context.GetType())] = true;
        }

        return context;
    }

    private Guid NewGuid() => State.Session is WriteSession { Phase: not Phase.Reading } session
        ? session.NewGuid(((IGeneratesKeys)this).Stream)
        : Guid.NewGuid();
}
