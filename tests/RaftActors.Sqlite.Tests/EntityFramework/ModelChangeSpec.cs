using System.Linq.Expressions;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Metadata.Conventions;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Models;
using RaftActors.EntityFrameworkCore.ContextStateMachine.Services;
using RaftActors.Tests.Shared;
using static RaftActors.Sqlite.Tests.EntityFramework.Notebook;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>On the schema before it, each change of a model either gives the old model's results and rows, or is refused by name.</summary>
public sealed class ModelChangeSpec : IDisposable
{
    private const string SameAs = "RaftActors:SameAsVersion";
    private const string UnknownFilter = "the query filter of Note depends on the new";

    private static readonly Dictionary<string, Change> Changes = new()
    {
        ["soft delete"] = Filter(db => n => n.Tenant == db.Tenant && !n.IsDeleted),
        ["through an interface"] = Filter(db => n => !((IDeletable)n).IsDeleted && n.Tenant == db.Tenant),
        ["by name"] = Filter(db => n => n.Tenant == db.Tenant && EF.Property<bool>(n, "IsDeleted") == false),
        ["time of deletion"] = Filter(db => n => n.Tenant == db.Tenant && (!n.DeletedAt.HasValue || n.DeletedAt.Value.Year > 2040)),
        ["with a switch"] = Filter(db => n => n.Tenant == db.Tenant && (db.SeesAll || n.DeletedAt == null)),
        ["widened"] = Filter(db => n => n.Tenant == db.Tenant || n.SharedWith == db.Tenant),
        ["new navigation"] = Filter(db => n => n.Tenant == db.Tenant && n.Original == null),
        ["negated"] = Filter(db => n => !(n.Tenant != db.Tenant || n.IsDeleted)) with
        {
            Before = (note, db) => note.HasQueryFilter(n => !(n.Tenant != db.Tenant)),
        },
        ["in a subquery"] = new((note, _) => FilterBinders(Widen(note), b => b.Notes.Any(n => n.IsPinned && !n.IsDeleted)))
        {
            Before = (note, _) => FilterBinders(note, b => b.Notes.Any(n => n.IsPinned)),
        },
        ["column of a new navigation"] = Filter(db => n => n.Original!.Tenant == db.Tenant, UnknownFilter),
        ["named filters"] = new((note, db) => Widen(note).HasQueryFilter((LambdaExpression?)null)
            .HasQueryFilter("tenant", n => n.Tenant == db.Tenant && n.DeletedAt == null).HasQueryFilter("live", n => !n.IsDeleted)),
        ["one of an array"] = Filter(db => n => n.Tenant == db.Tenant && !new[] { "x", "y" }.Contains(n.SharedWith)),
        ["shows parents without children"] = new(
            (note, _) => FilterBinders(note, b => b.Notes.Any() || !EF.Property<bool>(b, "IsHidden")).AddProperty("IsHidden", typeof(bool)),
            "the query filter of Binder depends on the new",
            (note, _) => FilterBinders(note, b => b.Notes.Any())),
        ["default that the converter rejects"] = new(
            (note, _) => note.HasQueryFilter(n => EF.Property<Stage>(n, "Stage") != Stage.Done)
                .Property<Stage>("Stage").HasConversion(stage => stage.ToString(), text => Enum.Parse<Stage>(text)),
            UnknownFilter),
        ["column that only a version in between has"] = new((_, _) => { }, UnknownFilter)
        {
            Derived = Filter(db => n => n.Tenant == db.Tenant && !n.IsDeleted).After,
        },
        ["filter of a convention"] = new((note, _) => Widen(note).HasAnnotation(nameof(LateFilter), true), "a convention gives Note"),
        ["hides existing rows"] = Filter(db => n => n.Tenant == db.Tenant && n.IsDeleted, UnknownFilter),
        ["shows all existing rows"] = Filter(db => n => n.Tenant == db.Tenant || !n.IsDeleted, UnknownFilter),
        ["tenant moves to a new column"] = Filter(db => n => n.SharedWith == db.Tenant, UnknownFilter),
        ["old and new in one condition"] = Filter(db => n => (n.SharedWith ?? n.Tenant) == db.Tenant, UnknownFilter),
        ["filled by SQL"] = Filter(_ => n => !n.IsDeleted, UnknownFilter) with { Sql = "UPDATE Notes SET IsDeleted = IsPinned" },
        ["filter replaced"] = Filter(_ => n => !n.IsDeleted, "the query filter of Notes"),
        ["filter on an older column"] = Filter(db => n => n.Tenant == db.Tenant && !n.IsDeleted && n.IsPinned, "the query filter of Notes"),
        ["filter declared the same"] = new((note, db) => note.HasQueryFilter(n => db.Tenant == n.Tenant).HasAnnotation(SameAs, 1)),
        ["converter declared the same"] = new((note, _) => Trim(note).HasAnnotation(SameAs, 1)),
        ["the same as another version"] = new((note, _) => Trim(note).HasAnnotation(SameAs, 2), "value converter of Notes.Text"),
        ["only the type declared the same"] = new((note, _) => Trim(note.HasAnnotation(SameAs, 1)), "value converter of Notes.Text"),
        ["only the converter declared the same"] = new(
            (note, _) => Trim(note.HasQueryFilter(n => n.IsPinned)).HasAnnotation(SameAs, 1), "the query filter of Notes"),
        ["only the model declared the same"] = new(
            (note, _) => note.HasQueryFilter(n => n.IsPinned).Metadata.Model.SetAnnotation(SameAs, 1), "the query filter of Notes"),
        ["enum renumbered"] = new(AsText<Renumbered>, "the name of the value 1 in Notes.Stage", AsText<Stage>),
        ["enum extended"] = new(AsText<Extended>, Before: AsText<Stage>),
        ["column renamed"] = new((note, _) => note.ToTable("Memos").Property(n => n.Tenant).HasColumnName("Owner")),
        ["cascade added"] = new(OnDelete(DeleteBehavior.Cascade)),
        ["cascade removed"] = new(OnDelete(DeleteBehavior.Restrict)) { Before = OnDelete(DeleteBehavior.Cascade) },
        ["cascade in the client"] = new(OnDelete(DeleteBehavior.ClientCascade), "now has OnDelete(ClientCascade)"),
        ["relationship required"] = new((note, _) => note.HasOne(n => n.Binder).WithMany(b => b.Notes).IsRequired(), "now is required"),
        ["unique index added"] = new((note, _) => note.HasIndex(n => n.Text).IsUnique()),
        ["unique index dropped"] = new((_, _) => { }) { Before = (note, _) => note.HasIndex(n => n.Text).IsUnique() },
        ["alternate key"] = new((note, _) => note.HasAlternateKey(n => n.Tenant), "lacks the key Notes(Tenant)"),
        ["text required"] = new((note, _) => note.Property(n => n.Text).IsRequired().HasMaxLength(1).UseCollation("NOCASE")),
        ["text optional"] = new((note, _) => note.Property(n => n.Tenant).IsRequired(false)),
        ["number required"] = new((note, _) => note.Property<int>("Size"), "Notes.Size is optional only there")
        {
            Before = (note, _) => note.Property<int?>("Size"),
        },
        ["optional column dropped"] = new((note, _) => note.Ignore(n => n.Text), "no longer has Notes.Text"),
        ["seeded without a formerly required value"] = new((note, _) => Seed(note).Property(n => n.Tenant).IsRequired(false)),
        ["seeded without a dropped column"] = new((note, _) => Seed(note).Property(n => n.Tenant).IsRequired(false))
        {
            Before = (note, _) => note.Property<int>("Size"),
            Derived = (note, _) => note.Property<int>("Size"),
        },
        ["default added"] = new((note, _) => note.Property(n => n.IsPinned).HasDefaultValue(true)),
        ["default changed"] = new(DefaultText("new")) { Before = DefaultText("old") },
        ["default removed"] = new((_, _) => { }, "has a default only there") { Before = DefaultText("old") },
        ["Boolean default changed"] = new((note, _) => note.Property(n => n.IsPinned).HasDefaultValue(true), "now has the default true")
        {
            Before = (note, _) => note.Property(n => n.IsPinned).HasDefaultValue(false),
        },
        ["sentinel"] = new((note, _) => note.Property(n => n.Text).HasDefaultValue("old").HasSentinel("y"), "the sentinel of Notes.Text")
        {
            Before = DefaultText("old"),
        },
        ["computed"] = new((note, _) => note.Property(n => n.Text).HasComputedColumnSql("Tenant"), "now is computed"),
        ["concurrency token"] = new((note, _) => note.Property(n => n.Text).IsConcurrencyToken(), "now is a concurrency token"),
        ["key no longer generated"] = new((note, _) => note.Property(n => n.Id).ValueGeneratedNever(), "Notes.Id is generated"),
        ["converter"] = new((note, _) => note.Property(n => n.Text).HasConversion(t => t + "!", t => t), "value converter of Notes.Text"),
        ["auto-include"] = new((note, _) => note.Navigation(n => n.Binder).AutoInclude(), "AutoInclude of Notes"),
        ["provider's setting"] = new((note, _) => note.ToTable(table => table.UseSqlReturningClause(false)), "UseSqlReturningClause"),
        ["derived type added"] = new((note, _) => Kinds(note, "note").HasValue<Memo>("memo")) { Before = (note, _) => Kinds(note, "note") },
        ["namesakes in derived types"] = new((note, _) => Kinds(Widen(note), "note").HasValue<Memo>("memo").HasValue<Letter>("letter"))
        {
            Before = (note, _) => Kinds(note, "note").HasValue<Memo>("memo").HasValue<Letter>("letter"),
        },
        ["derived table added"] = new((note, _) => AddMemos(note)),
        ["derived table kept"] = new((note, _) => AddMemos(Widen(note))) { Before = (note, _) => AddMemos(note) },
        ["discriminator"] = new((note, _) => Kinds(note, "new"), "no longer has the type 'old'") { Before = (n, _) => Kinds(n, "old") },
    };

    private readonly TemporaryFolder _folder = new();
    private readonly SqliteConnection _connection = new("Data Source=:memory:");

    private delegate void Configure(EntityTypeBuilder<Note> note, Notebook db);

    private enum Stage
    {
        Open,
        Done,
    }

    private enum Renumbered
    {
        Open,
        Review,
        Done,
    }

    private enum Extended
    {
        Open = 0,
        Review = 2,
        Done = 1,
    }

    public static TheoryData<string> Names => [.. Changes.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void Change_must_be_exact_or_refused(string name)
    {
        Change change = Changes[name];
        using Changed before = Create(change.Before), latest = Create(change.After);
        IModel from = before.GetService<IDesignTimeModel>().Model, to = latest.GetService<IDesignTimeModel>().Model;
        OlderSchema schema = new(1, from, to, [.. Builds.Differences(from, to), new SqlOperation { Sql = change.Sql }]);
        Configure onOlder = change.After + change.Derived;
        using Changed reduced = Create(onOlder, schema);
        new ModelLogic(before).Save(_folder.Path, 1);

        string? why = schema.WhyUnfit(older => Create(onOlder, older)) ?? new ModelLogic(reduced).ChangeSince(_folder.Path, 1);

        Assert.True(change.Refusal is null ? why is null : why?.Contains(change.Refusal, StringComparison.Ordinal), why ?? "accepted");
        if (why is null)
        {
            Assert.Equal(Use(before, before), Use(reduced, before));
        }
    }

    [Fact]
    public void File_with_the_logic_of_a_model_must_keep_its_format_and_be_replaced_if_it_is_cut_off()
    {
        using Changed context = Create((note, _) =>
        {
            note.Ignore(n => n.Day).Ignore(n => n.IsPinned).Navigation(n => n.Binder).AutoInclude();
            note.Property(n => n.Text).HasConversion(text => text!.Trim() + "!", text => text);
            note.Property<MidpointRounding>("Rounding").HasConversion<string>();
            note.Property<DateTimeKind>("Kind");
        });
        File.WriteAllText(_folder.File("ef-model-1.json"), "{\"the query fi");

        new ModelLogic(context).Save(_folder.Path, 1);

        string[] sample =
        [
            "\"AutoInclude of Notes\":\"Binders\"", "\"the query filter of Notes\":\"Equal Notes.Tenant ?\"",
            "\"OnDelete of the relationship from Notes(BinderId) to Binders(Id)\":\"ClientSetNull\"",
            "\"the value converter of Notes.Text\":\"Add Trim !\"", "\"the query filter of Binders\":\"\"",
            "\"the name of the value 0 in Notes.Rounding\":\"ToEven\"", "\"the number of Utc in Notes.Kind\":\"1\"",
        ];
        Assert.All(sample, part => Assert.Contains(part, File.ReadAllText(_folder.File("ef-model-1.json"))));
    }

    public void Dispose()
    {
        _connection.Dispose();
        _folder.Dispose();
    }

    private static Change Filter(Func<Notebook, Expression<Func<Note, bool>>> filter, string? refusal = null) =>
        new((note, db) => Widen(note).HasQueryFilter(filter(db)), refusal);

    private static EntityTypeBuilder<Note> Widen(EntityTypeBuilder<Note> note)
    {
        Array.ForEach(["IsDeleted", "DeletedAt", "SharedWith"], name => note.Property(name));
        note.HasOne(n => n.Original).WithMany();
        return note;
    }

    private static PropertyBuilder Trim(EntityTypeBuilder<Note> note) => note.Property(n => n.Text).HasConversion(t => t!.Trim(), t => t);

    private static void AsText<TEnum>(EntityTypeBuilder<Note> note, Notebook _) => note.Property<TEnum>("Stage").HasConversion<string>();

    private static IMutableEntityType FilterBinders(EntityTypeBuilder<Note> note, Expression<Func<Binder, bool>> filter)
    {
        IMutableEntityType binder = note.Metadata.Model.FindEntityType(typeof(Binder))!;
        binder.SetQueryFilter(filter);
        return binder;
    }

    private static EntityTypeBuilder<Note> Seed(EntityTypeBuilder<Note> note)
    {
        note.HasData(new { Id = 9, IsPinned = false, Day = DayOfWeek.Monday });
        return note;
    }

    private static void AddMemos(EntityTypeBuilder<Note> note) => note.Metadata.Model.AddEntityType(typeof(Memo)).SetTableName("Memos");

    private static Configure OnDelete(DeleteBehavior how) => (note, _) => note.HasOne(n => n.Binder).WithMany(b => b.Notes).OnDelete(how);

    private static Configure DefaultText(string text) => (note, _) => note.Property(n => n.Text).HasDefaultValue(text);

    private static DiscriminatorBuilder<string> Kinds(EntityTypeBuilder<Note> note, string own) =>
        note.HasDiscriminator<string>("Kind").HasValue<Note>(own);

    /// <summary>Inserts, reads, swaps two values and deletes a principal, in a new database. Returns all outcomes and rows.</summary>
    private List<string> Use(Notebook db, Notebook creating)
    {
        _connection.Close();
        _connection.Open();
        creating.Database.EnsureCreated();
        db.Add(new Binder { Notes = { new() { Tenant = "a", Text = "xx", IsPinned = true }, new() { Tenant = "a", Text = "y" } } });
        db.Add(new Binder { Notes = { new() { Tenant = "b" } } });
        List<string> results = [Save(), $"{db.Notes.IgnoreQueryFilters().AsEnumerable().Count()}"];
        Note[] notes = [.. db.Notes.OrderBy(n => n.Id)];
        Assert.Equal([1, 2], notes.Select(n => n.Id));
        (notes[0].Text, notes[1].Text) = (notes[1].Text, notes[0].Text);
        results.Add(Save());
        db.Remove(db.Binders.Include(b => b.Notes).Single(b => b.Id == 1));
        return [.. results, Save()];

        string Save()
        {
            Exception? failure = Record.Exception(() => db.SaveChanges());
            db.ChangeTracker.Clear();
            return $"{failure?.GetType()} {string.Join('\n', Dump.Of(_connection))}";
        }
    }

    private Changed Create(Configure? configure, OlderSchema? schema = null) => new(
        new DbContextOptionsBuilder().UseSqlite().ReplaceService<IModelCacheKeyFactory, ModelPerChange>().Options
            .WithExtension(new StateExtension(_connection, Guid.NewGuid, schema)),
        configure,
        schema);

    private sealed record Change(Configure After, string? Refusal = null, Configure? Before = null, string Sql = "")
    {
        /// <summary>What a derived context adds for the older schema.</summary>
        public Configure? Derived { get; init; }
    }

    private sealed class LateFilter : IModelFinalizingConvention
    {
        public void ProcessModelFinalizing(IConventionModelBuilder modelBuilder, IConventionContext<IConventionModelBuilder> context) =>
            modelBuilder.Metadata.GetEntityTypes().OfType<IMutableEntityType>().SingleOrDefault(type => type[nameof(LateFilter)] is true)
                ?.SetQueryFilter((Note n) => !n.IsDeleted);
    }

    private sealed class Memo : Note
    {
        public string? To { get; set; }
    }

    private sealed class Letter : Note
    {
        public string To { get; set; } = "";
    }

    private sealed class Changed(DbContextOptions options, Configure? configure, OlderSchema? schema) : Notebook(options)
    {
        public object Key => (configure, schema);

        protected override void ConfigureConventions(ModelConfigurationBuilder configurationBuilder) =>
            configurationBuilder.Conventions.Add(_ => new LateFilter());

        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            base.OnModelCreating(modelBuilder);
            configure?.Invoke(modelBuilder.Entity<Note>(), this);
        }
    }

    private sealed class ModelPerChange : IModelCacheKeyFactory
    {
        public object Create(DbContext context, bool designTime) => (((Changed)context).Key, designTime);
    }
}
