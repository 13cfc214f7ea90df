using System.Text;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>Describes a <see cref="Request"/> for an operator. Whoever prints the text escapes it.</summary>
internal static class RequestText
{
    /// <summary>After so many characters, only statements of a new kind are shown, so that a search finds each kind.</summary>
    private const int MaxRepeated = 4096;

    private const int MaxLength = 4 * MaxRepeated;

    /// <summary>Null if the bytes are no request.</summary>
    public static string? Of(byte[] command)
    {
        try
        {
            Request request = Request.Decode(command);
            return request.CountBytes() != command.Length ? null : request switch
            {
                LockRequest { Action: LockAction.Join } => "(asks for the write lock)",
                LockRequest { Action: LockAction.Renew } => "(renews the write lock)",
                LockRequest => "(releases the write lock)",
                PartRequest { Before.Parts: 0 } part => $"(part 1 of a large write) {Describe(FirstStepsOf(part))}",
                PartRequest part => $"(part {part.Before.Parts + 1} of a large write)",
                WriteRequest { Upload: { } upload } => $"(commits the large write in the {upload.Parts} parts before)",
                _ => Describe(((WriteRequest)request).Steps),
            };
        }
        catch (CommandRejectedException)
        {
            return null;
        }
    }

    private static string Describe(IEnumerable<Step> steps)
    {
        StringBuilder text = new();
        HashSet<string> kinds = new(StringComparer.Ordinal);
        int omitted = 0;
        foreach (Step step in steps)
        {
            if (text.Length < (kinds.Add(step.Sql) ? MaxLength : MaxRepeated))
            {
                text.Append(text.Length == 0 ? "" : " ").Append(StepText.Of(step));
            }
            else
            {
                omitted++;
            }
        }

        return omitted == 0 ? text.ToString() : $"{text} … and {omitted} more statements";
    }

    private static List<Step> FirstStepsOf(PartRequest part) => Binary.Read(part.Bytes, static from =>
    {
        List<Step> steps = [];
        try
        {
            foreach (Step step in WriteFormat.EnumerateSteps(from))
            {
                steps.Add(step);
            }
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            // The next part has the rest.
        }

        return steps;
    });
}
