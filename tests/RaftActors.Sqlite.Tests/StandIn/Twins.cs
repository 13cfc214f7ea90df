using System.Data.Common;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>A replicated database and a plain one, which must answer each given text alike.</summary>
internal sealed class Twins(DatabaseNode node) : IDisposable
{
    public DbConnection Ours { get; } = node.OpenEmpty();

    public DbConnection Plain { get; } = DatabaseNode.OpenPlain();

    /// <summary>The columns and rows of each result, or the error.</summary>
    public static string AnswerOf(DbConnection db, string sql, bool withRows = true)
    {
        try
        {
            using DbCommand command = db.CreateCommand();
            command.CommandText = sql;
            using DbDataReader reader = command.ExecuteReader();
            List<string> lines = [];
            do
            {
                lines.Add(string.Join(' ', Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)));
                while (reader.Read() && withRows)
                {
                    object[] row = new object[reader.FieldCount];
                    reader.GetValues(row);
                    lines.Add(Answers.Show(row));
                }
            }
            while (reader.NextResult());
            return string.Join('\n', lines);
        }
        catch (DbException e)
        {
            return Answers.Show(e);
        }
    }

    /// <summary>Runs each line as a text of its own. It must fail if it begins with an exclamation mark, and only then.</summary>
    public void Run(string lines)
    {
        foreach (string line in lines.Split('\n', StringSplitOptions.TrimEntries))
        {
            string plain = AnswerOf(Plain, line.TrimStart('!'));
            Assert.Equal($"{line}\n{plain}", $"{line}\n{AnswerOf(Ours, line.TrimStart('!'))}");
            Assert.True(line.StartsWith('!') == plain.StartsWith("error ", StringComparison.Ordinal), $"{line}\n{plain}");
        }
    }

    public void Dispose()
    {
        Ours.Dispose();
        Plain.Dispose();
    }
}
