package config

import (
	"net/url"
	"slices"
)

// AlertFormat is the format of the messages to alerts.webhook.
type AlertFormat string

// The formats of alerts.
const (
	AlertAuto         AlertFormat = "auto"
	AlertAlertmanager AlertFormat = "alertmanager"
	AlertSlack        AlertFormat = "slack"
	AlertText         AlertFormat = "text"
)

// Values returns the valid formats of alerts.
func (AlertFormat) Values() []string {
	return nameList(AlertAuto, AlertAlertmanager, AlertSlack, AlertText)
}

func (k *checker) alerts() {
	k.secretURL("alerts.webhook", k.cfg.Alerts.Webhook)
	k.secretURL("alerts.heartbeat", k.cfg.Alerts.Heartbeat)
}

// secretURL checks an optional URL without printing it.
func (k *checker) secretURL(path, value string) {
	if value == "" {
		return
	}
	if u, err := url.Parse(value); err != nil || u.Hostname() == "" || !slices.Contains([]string{"http", "https"}, u.Scheme) {
		k.addf(path, "not a URL that starts with https:// or http://")
	}
}
