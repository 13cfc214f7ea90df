using System.Text;

namespace RaftActors.Determinism.Substitutes;

/// <summary>What a program writes to the stream of its standard output goes to <see cref="Console.Out"/>, and at once.</summary>
[Replaces(typeof(Console))]
public static class StandardOutput
{
    public static Stream OpenStandardOutput() => new TextStream();

    // A MemoryStream completes its asynchronous calls through the synchronous ones, without the thread pool.
    private sealed class TextStream : MemoryStream
    {
        private readonly Decoder _decoder = Encoding.UTF8.GetDecoder();

        public override void Write(byte[] buffer, int offset, int count)
        {
            char[] text = new char[Encoding.UTF8.GetMaxCharCount(count)];
            Console.Out.Write(text, 0, _decoder.GetChars(buffer, offset, count, text, 0));
        }
    }
}
