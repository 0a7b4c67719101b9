namespace GaleLb.LoadBalancer.FindingModel;

/// <summary>Holds findings back until they have lasted long enough. Not thread-safe.</summary>
internal sealed class LastingFindings(TimeProvider time)
{
    private Dictionary<(string, string, string, string), long> _since = [];

    public List<Finding> Of(IEnumerable<Finding> present)
    {
        Dictionary<(string, string, string, string), long> since = [];
        List<Finding> lasting = [];
        foreach (Finding finding in present)
        {
            (string, string, string, string) key = (finding.Code, finding.Service, finding.Node, finding.Subject);
            since[key] = _since.GetValueOrDefault(key, time.GetTimestamp());
            if (time.GetElapsedTime(since[key]) >= finding.After)
                lasting.Add(finding);
        }

        _since = since;
        return lasting;
    }
}
