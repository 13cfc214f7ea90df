using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>What applications do with a context, in an order in which each builds on those before it.</summary>
internal static class Operations
{
    public static readonly OrderedDictionary<string, Func<Library, object?>> Writes = new()
    {
        ["graph"] = db =>
        {
            Author author = new() { Name = "Ann", Home = new() { City = "Oslo", IsRented = true } };
            author.Prizes.AddRange(new Prize { Year = 2001 }, new Prize { Year = 2002 });
            decimal[] prices = [9.5m, 100m, 19.99m, 0.1m, 12345678901234567.891m];
            author.Books.UnionWith(prices.Select((price, i) => new Book
            {
                Title = $"Book {i}",
                Price = price,
                Discount = i % 2 == 0 ? null : i,
                Printed = new DateTime(2020, 1, 1 + i, 2, 3, 4, 500),
                Listed = new DateTimeOffset(2021, 2, 3, 4, 5, 6, TimeSpan.FromHours(i)),
                Length = TimeSpan.FromMinutes(90 * i),
                Day = (DayOfWeek)i,
                Editions = [i, i + 1],
                Genres = { db.Genres.Find("crime")!, new Genre() },
            }));
            db.Add(author);
            return (db.SaveChanges(), author.Books.Select(book => book.Id).ToArray());
        },
        ["generated values"] = db =>
        {
            db.AddRange(new Loan(), new Loan(), new Loan());
            return db.SaveChanges();
        },
        ["duplicate"] = db => Save(db, "Zoe", "Ann"),
        ["check"] = db =>
        {
            db.Books.Find(1)!.Price = -1;
            return db.SaveChanges();
        },
        ["foreign key"] = db =>
        {
            db.Add(new Book { Title = "Orphan", AuthorId = Guid.AllBitsSet });
            return db.SaveChanges();
        },
        ["conflict"] = db =>
        {
            Author stale = db.Authors.Single();
            db.Entry(stale).Property(a => a.Revision).OriginalValue = 7;
            stale.Name = "Anna";
            return db.SaveChanges();
        },
        ["caught"] = db =>
        {
            Save(db, "Bob");
            db.Add(new Author { Name = "Cy", Books = { new() { Title = "Fine" }, new() { Title = "Bad", Price = -1 } } });
            return (Assert.Throws<DbUpdateException>(() => db.SaveChanges()).InnerException!.Message, db.Books.Count());
        },
        ["transactions"] = db =>
        {
            using (db.Database.BeginTransaction())
            {
                Save(db, "Never committed");
            }

            using IDbContextTransaction transaction = db.Database.BeginTransaction();
            Save(db, "Dee");
            transaction.CreateSavepoint("first");
            Save(db, "Undone");
            transaction.CreateSavepoint("second");
            Save(db, "Undone too");
            transaction.RollbackToSavepoint("first");
            Assert.Throws<DbUpdateException>(() => Save(db, "Eve", "Dee", "Fay"));
            db.ChangeTracker.Clear();
            Save(db, "Gus");
            transaction.Commit();
            return db.Authors.Select(a => a.Name).OrderBy(name => name).ToList();
        },
        ["while reading"] = db =>
        {
            foreach (Book book in db.Books.OrderBy(b => b.Id))
            {
                book.Title += "!";
                book.Editions.Add(9);
                db.SaveChanges();
            }

            return null;
        },
        ["bulk"] = db => (
            db.Books.Where(b => b.Price < 50m).ExecuteUpdate(set => set.SetProperty(b => b.Price, b => (b.Price * 1.1m) - 0.01m)),
            db.Authors.Where(a => a.Name == "Gus").ExecuteDelete(),
            db.Database.ExecuteSql($"UPDATE Authors SET Revision = Revision + {2}")),
        ["overflow"] = db => db.Books.ExecuteUpdate(set => set.SetProperty(b => b.Price, b => b.Price * decimal.MaxValue)),
        ["asynchronous"] = db => Task.Run(() => RenameAsync(db)).Result,
        ["cascade"] = db =>
        {
            db.Remove(db.Books.Include(b => b.Genres).Single(b => b.Id == 4));
            return db.SaveChanges();
        },
    };

    public static readonly OrderedDictionary<string, Func<Library, object?>> Reads = new()
    {
        ["order"] = db => db.Books.Where(b => b.Price > 10m).OrderByDescending(b => b.Price).Select(b => b.Title).ToList(),
        ["arithmetic"] = db => db.Books.OrderBy(b => b.Id)
            .Select(b => new { A = -b.Price + b.Discount, B = b.Price / (b.Discount - 1), C = b.Price % 7m, D = b.Price * 0.5m }).ToList(),
        ["aggregates"] = db => db.Books.GroupBy(b => b.Discount == null).OrderBy(g => g.Key).Select(g => new
        {
            Sum = g.Sum(b => b.Price),
            Average = g.Average(b => b.Discount),
            Min = g.Min(b => b.Price),
            Max = g.Max(b => b.Discount),
        }).ToList(),
        ["nothing to add"] = db => db.Books.Where(b => b.Id < 0).Sum(b => b.Price),
        ["regex"] = db => db.Books.Count(b => Regex.IsMatch(b.Title, "(?i)^BOOK [12]") || Regex.IsMatch(b.Title, @"(o)\1k (?=4)")),
        ["types"] = db => db.Books.OrderBy(b => b.Id).Where(b => b.Printed.Year == 2020 && b.Printed < DateTime.UtcNow.AddYears(50))
            .Select(b => new { b.Printed.Ticks, b.Listed, b.Length, b.Day, b.Editions }).ToList(),
        ["json"] = db => db.Authors.AsNoTracking().Where(a => a.Home!.IsRented).Select(a => a.Home).ToList(),
        ["lists"] = db => db.Books.Count(b => b.Editions.Contains(2) && Enumerable.Range(0, 50).ToArray().Contains(b.Id)),
        ["split"] = db => db.Authors.AsSplitQuery().Include(a => a.Books).ThenInclude(b => b.Genres).OrderBy(a => a.Name).AsEnumerable()
            .Select(a => (a.Name, a.Prizes.Count, a.Books.Sum(b => b.Genres.Count))).ToList(),
        ["raw"] = db =>
        {
            using IDbContextTransaction transaction = db.Database.BeginTransaction();
            return db.Books.FromSql($"SELECT * FROM Books WHERE Id > {1}").OrderBy(b => b.Id).Select(b => b.Title).ToList();
        },
    };

    private static readonly JsonSerializerOptions WithTuples = new() { IncludeFields = true };

    public static string Run(Library db, string name) =>
        JsonSerializer.Serialize((Writes.GetValueOrDefault(name) ?? Reads[name])(db), WithTuples);

    private static int Save(Library db, params string[] authors)
    {
        db.AddRange(authors.Select(name => new Author { Name = name }));
        return db.SaveChanges();
    }

    private static async Task<int> RenameAsync(Library db)
    {
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
        (await db.Authors.SingleAsync(a => a.Name == "Ann")).Home!.City = "Bergen";
        await db.AddAsync(new Genre());
        int saved = await db.SaveChangesAsync();
        await transaction.CommitAsync();
        return saved;
    }
}
