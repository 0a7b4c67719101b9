namespace GaleLb.LoadBalancer.Forwarding;

/// <summary>Supplies the latest forwarding table. <see cref="TableReconciler"/> is the source.</summary>
internal interface ITableSource
{
    TableView View { get; }
}
