package harness

import "context"

// RestartMachines lets the datacenter start its machines whenever they have stopped, so that they can reboot.
func (d *Datacenter) RestartMachines() { d.restarts.Store(true) }

func (d *Datacenter) restart(ctx context.Context) error {
	if !d.restarts.Load() {
		return nil
	}
	for _, th := range d.runs {
		if err := d.provider.PowerOn(ctx, d.spec, th.Name); err != nil {
			return err
		}
	}
	return nil
}
