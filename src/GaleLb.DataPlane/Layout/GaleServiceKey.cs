namespace GaleLb.DataPlane.Layout;

public partial record struct GaleServiceKey : IComparable<GaleServiceKey>
{
    public readonly int CompareTo(GaleServiceKey other)
    {
        int order = Address.CompareTo(other.Address);
        if (order == 0)
            order = Port.Host.CompareTo(other.Port.Host);
        if (order == 0)
            order = Protocol.CompareTo(other.Protocol);
        return order == 0 ? Range.CompareTo(other.Range) : order;
    }
}
