namespace RaftActors.Dcf;

/// <summary>The work mode of a stream (DCF: <c>dcf_work_mode_t</c>).</summary>
public enum DcfWorkMode
{
    /// <summary>Decisions need the usual quorums.</summary>
    Normal = 0,

    /// <summary>The surviving minority continues: a forced recovery, which may lose acknowledged writes.</summary>
    Minority = 1,
}
