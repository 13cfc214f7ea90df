using System.Text;

namespace RaftActors.Tests.Shared.Virtual;

/// <summary>Runs a program's <c>Main</c> in this process, and keeps what it prints. Everything else still reaches the console.</summary>
internal sealed class ConsoleCapture : TextWriter
{
    private static readonly AsyncLocal<StringBuilder?> Output = new();

    private static bool _discardsOtherOutput;

    private readonly TextWriter _console;

    static ConsoleCapture()
    {
        Console.SetOut(new ConsoleCapture(Console.Out));
        Console.SetError(new ConsoleCapture(Console.Error));
    }

    private ConsoleCapture(TextWriter console) => _console = console;

    public override Encoding Encoding => Encoding.UTF8;

    /// <summary>An actor system that ends may print its last lines, whatever its settings are.</summary>
    public static void DiscardOtherOutput() => _discardsOtherOutput = true;

    /// <param name="output">Lock it to read it while the program runs.</param>
    public static Task<int> RunAsync(Func<Task<int>> main, StringBuilder output) => Task.Run(() =>
    {
        Output.Value = output;
        return main();
    });

    public override void Write(char value)
    {
        if (Output.Value is not { } output)
        {
            (_discardsOtherOutput ? Null : _console).Write(value);
            return;
        }

        lock (output)
        {
            output.Append(value);
        }
    }
}
