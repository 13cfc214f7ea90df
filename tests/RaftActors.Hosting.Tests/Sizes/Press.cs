using System.Collections.Concurrent;

namespace RaftActors.Hosting.Tests.Sizes;

/// <summary>Returns the text of that length, and says whether its own was intact.</summary>
public sealed record Print(int Length, string Text = "") : ICommand<string>;

public sealed record Proof(int Length, string Text = "") : IQuery<string>;

/// <summary>Throws an exception whose message has that length.</summary>
public sealed record Misprint(int Length) : IQuery<string>;

public sealed record Printed : IQuery<int>;

/// <summary>The lengths that queries have asked for, on all nodes.</summary>
public sealed class Proofs : ConcurrentQueue<int>;

public sealed class Press(Proofs proofs)
    : IStateMachine<Print>, IApply<Print, string>, IAnswer<Proof, string>, IAnswer<Misprint, string>, IAnswer<Printed, int>
{
    private int _printed;

    /// <summary>Its period is a prime, so that a fragment in the wrong place shows.</summary>
    public static string Text(int length) => string.Create(length, 0, static (text, _) =>
    {
        for (int i = 0; i < text.Length; i++)
        {
            text[i] = (char)('a' + (i % 23));
        }
    });

    public string Apply(Print command)
    {
        _printed++;
        return Reply(command.Length, command.Text);
    }

    public string Answer(Proof query)
    {
        proofs.Enqueue(query.Length);
        return Reply(query.Length, query.Text);
    }

    public string Answer(Misprint query) => throw new KeyNotFoundException(Text(query.Length));

    public int Answer(Printed query) => _printed;

    private static string Reply(int length, string received) => received == Text(received.Length) ? Text(length) : "damaged";
}
