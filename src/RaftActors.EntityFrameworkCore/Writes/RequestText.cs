using System.Text;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>Describes a <see cref="Request"/> for an operator. Whoever prints the text escapes it.</summary>
internal static class RequestText
{
    /// <summary>
    /// Once a description has this many characters, it shows only statements whose SQL it has not shown yet, so that a search finds each
    /// kind.
    /// </summary>
    private const int MaxRepeated = 4096;

    /// <summary>Once a description has this many characters, it shows no further statement, and only counts them.</summary>
    private const int MaxLength = 4 * MaxRepeated;

    /// <summary>
    /// Describes a log entry's command for an operator: its SQL, or what it does to the write lock. Returns null if the bytes are not
    /// exactly one request.
    /// </summary>
    public static string? Of(byte[] command)
    {
        try
        {
            Request request = Request.Decode(command);
            if (request.CountBytes() != command.Length)
            {
                return null;
            }

            return request switch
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

    /// <summary>
    /// Renders steps as SQL with their values. A long list is cut, repeated statements first, and ends with the number of those left out.
    /// </summary>
    private static string Describe(IEnumerable<Step> steps)
    {
        StringBuilder text = new();
        HashSet<string> kinds = new(StringComparer.Ordinal);
        int omitted = 0;
        foreach (Step step in steps)
        {
            bool isNewKind = kinds.Add(step.Sql);
            if (text.Length < (isNewKind ? MaxLength : MaxRepeated))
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

    /// <summary>Decodes the steps that are complete within the first part of a large commit, to show what that commit does.</summary>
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
