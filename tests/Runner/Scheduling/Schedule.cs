namespace RaftActors.Runner.Scheduling;

/// <summary>Which projects a shard runs, in which order and with which priority. It depends on nothing of the machine.</summary>
internal sealed class Schedule
{
    // The machine that the times are measured on.
    private const double Cores = 2;
    private const double Jobs = 3;

    /// <summary>A project of low priority gets this share of that machine: Linux weighs it 335, and the other two 1,024.</summary>
    private const double LowPriorityShare = 0.14;

    public Schedule(IEnumerable<ProjectTime> all, Shard shard)
    {
        // The next largest project goes to the shard that has the least so far.
        double[] loads = new double[Math.Min(shard.Count, all.Count())];
        List<ProjectTime> own = [];
        foreach (ProjectTime project in all.OrderByDescending(LoadOf).ThenBy(project => project.Project, StringComparer.Ordinal))
        {
            int least = Array.IndexOf(loads, loads.Min());
            loads[least] += LoadOf(project);
            if (least == shard.Number - 1)
            {
                own.Add(project);
            }
        }

        Projects = [.. own.OrderByDescending(project => project.Wall)];
    }

    /// <summary>The longest come first, so that the short ones fill the end of the run.</summary>
    public ProjectTime[] Projects { get; }

    /// <summary>Tests in virtual time yield to those with timeouts, unless they would then still run when all others have ended.</summary>
    public bool HasLowPriority(ProjectTime project) =>
        project.IsVirtual && project.Processor <= LowPriorityShare * Projects.Sum(other => other.Processor);

    /// <summary>The seconds that a project adds to a run: it occupies one of the jobs, and a part of the cores.</summary>
    private static double LoadOf(ProjectTime project) => Math.Max(project.Wall / Jobs, project.Processor / Cores);
}
