using System.Globalization;
using System.Text;
using Akka.Serialization;
using Newtonsoft.Json;

namespace RaftActors.Internal.Values.Legacy;

/// <summary>
/// Writes what Akka's JSON serializer writes, but no deeper than it reads. That serializer follows computed properties, and one such as
/// <see cref="Protocol.LogIndex.Next"/> would end the process with a stack overflow.
/// </summary>
internal sealed class LegacyWriter(TextWriter text, int maxDepth) : JsonTextWriter(text)
{
    private const int DefaultMaxDepth = 64;

    public static byte[] Serialize(NewtonSoftJsonSerializer akka, object value)
    {
        using StringWriter text = new(CultureInfo.InvariantCulture);
        using LegacyWriter writer = new(text, akka.Settings.MaxDepth ?? DefaultMaxDepth);
        JsonSerializer serializer = JsonSerializer.CreateDefault(akka.Settings);
        serializer.Formatting = Formatting.None;
        serializer.Serialize(writer, value);
        return Encoding.UTF8.GetBytes(text.ToString());
    }

    public override void WriteStartObject()
    {
        if (Top > maxDepth)
        {
            throw new JsonSerializationException($"Its properties are nested deeper than {maxDepth} levels.");
        }

        base.WriteStartObject();
    }
}
